// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/service.h"

#include <dlfcn.h>

#include <thread>
#include <utility>

#include "clients/instance/control_client.h"
#include "clients/mirror/follower.h"
#include "store/base/process.h"
#include "store/base/quoting.h"

namespace cfsgate::clients::mirror {
namespace {

using Clock = Follower::Clock;

constexpr std::chrono::milliseconds kIdleWait{requests::Watch::kWaitMsMax};
constexpr std::chrono::milliseconds kReconnectInterval{500};
/// The command waits for related changes, such as a key and its certificate, but no longer than this.
constexpr std::chrono::seconds kCommandDelayMax{2};
constexpr std::chrono::seconds kCommandTimeout{60};

void log_line(const Declaration& declaration, const std::string& text) {
    report({kFailed, "mirror " + declaration.name + ": " + text});
}

/// The library is loaded here, because linking it would slow down the start of every command.
Status notify_ready() {
    void* const library = ::dlopen("libsystemd.so.0", RTLD_LAZY);
    void* const function = library == nullptr ? nullptr : ::dlsym(library, "sd_notify");
    if (function == nullptr) return fail(Errno::NotFound, "cannot load libsystemd.so.0");
    const int sent = reinterpret_cast<int (*)(int, const char*)>(function)(0, "READY=1");
    return sent >= 0 ? Status() : fail_posix(-sent, "cannot notify systemd");
}

/// Runs the declared command once for each group of changes.
class ChangeCommand {
public:
    explicit ChangeCommand(const Declaration& declaration) : declaration_(declaration) {}

    void add(std::set<std::string> paths) {
        if (paths.empty() || declaration_.command.empty()) return;
        last_ = Clock::now();
        if (paths_.empty()) first_ = last_;
        paths_.merge(paths);
    }
    bool is_waiting() const { return !paths_.empty(); }

    Status run_if_due(bool is_complete) {
        const Clock::time_point now = Clock::now();
        const bool is_quiet = is_complete && now >= last_ + kSettleTime;
        if (paths_.empty() || (!is_quiet && now < first_ + kCommandDelayMax)) return {};
        std::string lines;
        for (const std::string& path : std::exchange(paths_, {})) lines += printable(path) + "\n";
        const UniqueFd input = CFSGATE_TRY(make_memory_file(lines));
        ChildProcess child =
            CFSGATE_TRY(ChildProcess::start({"/bin/sh", "-c", declaration_.command},
                                            {.input = input.get(), .reset_signals = true}));
        const int code = CFSGATE_TRY(child.finish_within(kCommandTimeout));
        if (code == 0) return {};
        return fail(Errno::InputOutput, "exit code " + std::to_string(code));
    }

private:
    const Declaration& declaration_;
    std::set<std::string> paths_;
    Clock::time_point first_;
    Clock::time_point last_;
};

std::string problem_of(const Follower& follower) {
    if (follower.failure()) return *follower.failure();
    const auto source = follower.unsettled_for(kLagMax);
    return source ? *source + " is still being written" : "";
}

void log_missing(const Declaration& declaration, const Follower& follower) {
    for (const std::string& source : follower.missing()) {
        log_line(declaration, "warning: " + source + " does not exist");
    }
}

/// Logs a text when it changes, so that a lasting fault does not flood the journal.
void log_news(const Declaration& declaration, std::string& last, const std::string& text) {
    if (std::exchange(last, text) != text && !text.empty()) log_line(declaration, text);
}

}  // namespace

Error run_service(const std::string& control, const Declaration& declaration, Target& target,
                  ProgressFile& progress) {
    Follower follower(control, declaration, target);
    ChangeCommand command(declaration);
    bool is_ready = false;
    std::string last_state;
    std::string last_progress_error;
    while (true) {
        const Status advanced = follower.advance(command.is_waiting() ? kSettleTime : kIdleWait);
        if (!advanced && advanced.error().code == Errno::Invalid) return advanced.error();
        const std::string problem = advanced ? problem_of(follower) : advanced.error().detail;
        const Status recorded = progress.update(
            {follower.selection().sources(), follower.cursor().value_or(""), problem});
        log_news(declaration, last_progress_error, recorded ? "" : recorded.error().detail);
        if (!problem.empty()) {
            log_news(declaration, last_state, problem + "; retrying");
        } else if (follower.is_complete()) {
            log_news(declaration, last_state, declaration.target + " is up to date");
        }
        // Nothing can be using a target that was empty.
        auto changes = target.take_changes();
        if (is_ready || !target.was_empty()) command.add(std::move(changes));
        if (!is_ready && follower.is_complete()) {
            is_ready = true;
            log_missing(declaration, follower);
            if (const Status sent = notify_ready(); !sent) return sent.error();
        }
        // Not earlier: the command may wait for a unit that is ordered after this one.
        if (const Status ran = is_ready ? command.run_if_due(follower.is_complete()) : Status();
            !ran) {
            log_line(declaration, "the exec command failed: " + ran.error().detail);
        }
        if (!advanced) std::this_thread::sleep_for(kReconnectInterval);
    }
}

Status copy_once(const std::string& control, const Declaration& declaration, Target& target) {
    Follower follower(control, declaration, target);
    while (!follower.is_complete()) {
        CFSGATE_TRY(follower.advance(kSettleTime));
        const std::string problem = problem_of(follower);
        if (!problem.empty()) return fail(Errno::InputOutput, problem);
    }
    log_missing(declaration, follower);
    return {};
}

}  // namespace cfsgate::clients::mirror
