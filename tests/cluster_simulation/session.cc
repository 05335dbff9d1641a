// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/session.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "clients/cli/arguments.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "tests/cluster_simulation/simulated_environment.h"

namespace cfsgate::clients::simulation {
namespace {

constexpr int kKilledStatus = 137;
constexpr std::chrono::seconds kLockExpiry{120};
constexpr std::chrono::seconds kProcessStartTime{1};
constexpr Duration kChangeTime{100};

/// Unwinds a killed command.
struct Killed : std::exception {};

/// Collects standard output and standard error.
class OutputCapture {
public:
    OutputCapture() : stream_(::open_memstream(&buffer_, &size_)) {
        if (stream_ == nullptr) throw std::bad_alloc();
        stdout = stream_;
        stderr = stream_;
    }
    ~OutputCapture() {
        stdout = output_;
        stderr = errors_;
        std::fclose(stream_);
        std::free(buffer_);  // NOLINT(cppcoreguidelines-no-malloc): from open_memstream()
    }
    OutputCapture(const OutputCapture&) = delete;
    OutputCapture& operator=(const OutputCapture&) = delete;

    std::string text() {
        std::fflush(stream_);
        return {buffer_, size_};
    }

private:
    char* buffer_ = nullptr;
    std::size_t size_ = 0;
    FILE* output_ = stdout;
    FILE* errors_ = stderr;
    FILE* stream_;
};

struct Invocation {
    const Command* command = nullptr;
    ClusterCommand function = nullptr;
    Arguments arguments;
};

Invocation parse_invocation(const std::string& line) {
    static const std::map<std::string, ClusterCommand> functions{
        {"cluster addnode", run_cluster_addnode},
        {"cluster catch-up", run_catch_up},
        {"cluster clean", run_cluster_clean},
        {"cluster create", run_cluster_create},
        {"cluster delnode", run_cluster_delnode},
        {"cluster edit", run_cluster_edit},
        {"cluster expected", run_cluster_expected},
        {"cluster force-quorum", run_force_quorum},
        {"cluster join", run_cluster_join},
        {"cluster keygen", run_cluster_keygen},
        {"cluster leave", run_cluster_leave},
        {"cluster link-add", run_link_add},
        {"cluster link-address", run_link_address},
        {"cluster link-priority", run_link_priority},
        {"cluster link-remove", run_link_remove},
        {"cluster qdevice-remove", run_qdevice_remove},
        {"cluster qdevice-setup", run_qdevice_setup},
        {"cluster qdevice-status", run_qdevice_status},
        {"cluster rekey", run_cluster_rekey},
        {"cluster remove", run_cluster_remove},
        {"cluster rename-node", run_cluster_rename_node},
        {"cluster rotate-ca", run_cluster_rotate_ca},
        {"cluster updatecerts", run_cluster_updatecerts},
        {"cluster votes", run_cluster_votes},
        {"doctor", run_doctor_fix},
        {"guests recover", run_guests_take},
    };
    for (const auto& [name, function] : functions) {
        if (line != name && !line.starts_with(name + " ")) continue;
        const Command* const command = find_command(name);
        if (command == nullptr) break;
        std::istringstream words(line.substr(name.size()));
        const auto parsed = parse_arguments(*command, {std::istream_iterator<std::string>(words),
                                                       std::istream_iterator<std::string>()});
        if (const auto* const arguments = std::get_if<Arguments>(&parsed))
            return {command, function, *arguments};
    }
    throw std::invalid_argument("invalid command line: " + line);
}

const Invocation& invocation_of(const std::string& line) {
    static std::map<std::string, Invocation> parsed;
    if (!parsed.contains(line)) parsed.emplace(line, parse_invocation(line));
    return parsed.at(line);
}

}  // namespace

class Session::Lock final : public HeldLock {
public:
    Lock(Process& process, std::string key) : process_(process), key_(std::move(key)) {}
    ~Lock() override {
        Session& session = process_.session;
        const auto held = session.locks_.find(key_);
        if (process_.is_killed) {
            held->second.expiry = session.world.now + kLockExpiry;
        } else {
            session.locks_.erase(held);
        }
    }
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

private:
    Process& process_;
    std::string key_;
};

bool accepts_option(const std::string& line, const std::string& option) {
    return std::ranges::any_of(invocation_of(line).command->options,
                               [&](const Option& one) { return one.name == option; });
}

void Session::note(const std::string& text) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);)
        transcript += std::string(2 * depth_, ' ') + line + "\n";
}

Outcome Session::run(Host& host, const std::string& line) {
    const Invocation& invocation = invocation_of(line);
    world.advance(kProcessStartTime);
    note(host.label + "# cfsgate " + line);
    ++depth_;
    Process process{*this, host};
    OutputCapture capture;
    Outcome outcome;
    try {
        outcome.code =
            run_in(*simulated_environment(process), invocation.function, invocation.arguments);
    } catch (const Killed&) {
        outcome.code = kKilledStatus;
    }
    outcome.output = capture.text();
    note(outcome.output + "exit " + std::to_string(outcome.code));
    --depth_;
    return outcome;
}

Status Session::run_nested(Host& host, const std::string& line) {
    const Outcome outcome = run(host, line);
    if (outcome.code == 0) return {};
    return fail(Errno::InputOutput, "'" + line + "' exited with " + std::to_string(outcome.code));
}

Status Session::change(Process& process, const std::string& what,
                       const std::function<Status()>& effect) {
    world.advance(kChangeTime);
    const std::size_t number = changes++;
    const bool is_hit = fault && fault->change == number;
    note("@" + std::to_string(number) + " " + what + (is_hit ? "   <-- FAULT" : ""));
    const auto unless_off = [&] {
        if (process.host.is_on) return effect();
        process.is_killed = true;
        throw Killed();
    };
    if (!is_hit) return unless_off();
    const Fault hit = *std::exchange(fault, std::nullopt);
    switch (hit.kind) {
        case FaultKind::FailAfter: CFSGATE_TRY(effect()); [[fallthrough]];
        case FaultKind::FailBefore: return fail(Errno::InputOutput, "injected failure");
        case FaultKind::Concurrent: hit.event(); return unless_off();
        case FaultKind::Aborted: {
            Status done = effect();
            hit.event();
            process.is_interrupted = true;
            if (process.defers_signals) return done;
            break;
        }
        case FaultKind::Interrupt:
            process.is_interrupted = true;
            if (process.defers_signals) return effect();
            break;
        case FaultKind::Kill: break;
    }
    process.is_killed = true;
    throw Killed();
}

Result<std::unique_ptr<HeldLock>> Session::lock(Process& process, const std::string& name) {
    const Host& host = process.host;
    const bool is_host_lock = name.empty();
    if (!is_host_lock && !host.can_write_tree())
        return fail(Errno::NoAccess, "cannot take the lock " + name + ": no quorum");
    const bool is_shared = !is_host_lock && host.daemon->is_clustered;
    const std::string key = (is_shared ? "" : host.label) + "/" + name;
    if (const auto held = locks_.find(key); held != locks_.end()) {
        const Holder& holder = held->second;
        // A live holder cannot proceed before this command has returned.
        if (!holder.expiry) return fail(Errno::TimedOut, "timed out waiting for the lock " + name);
        const bool is_free = is_host_lock || (name == kConfigurationLock && holder.host == &host);
        if (!is_free) world.advance(*holder.expiry - world.now);
    }
    locks_[key] = {&host};
    return std::unique_ptr<HeldLock>(std::make_unique<Lock>(process, key));
}

}  // namespace cfsgate::clients::simulation
