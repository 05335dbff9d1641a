// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/next_start.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <iomanip>
#include <sstream>
#include <system_error>
#include <vector>

#include "clients/cluster/node/host_operations.h"
#include "clients/host/corosync_settings.h"
#include "gateway/health/host_record.h"
#include "store/base/default_paths.h"
#include "store/base/display.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kStartCheckTimeout{20};
constexpr int kPollerCheckSecondsMax = 10;
constexpr int kTimerCheckSecondsMax = 240;
/// The error of a check that has no result. Any other error is a reason why a start would fail.
constexpr Errno kNoVerdict = Errno::TimedOut;

/// The text between the first `start` and the next `end`. Empty without `start`.
std::string text_between(std::string_view text, std::string_view start, std::string_view end) {
    if (text.find(start) == std::string_view::npos) return "";
    text.remove_prefix(text.find(start) + start.size());
    return std::string(text.substr(0, text.find(end)));
}

/// The words to which systemd expands `$NAME`, from the output of `systemctl show`.
std::vector<std::string> expand_variable(const std::string& shown, std::string_view name) {
    std::string lines;
    std::istringstream assigned(text_between(shown, "\nEnvironment=", "\n"));
    for (std::string one; assigned >> std::quoted(one);) lines += one + "\n";
    for (const std::string_view line : split_lines(shown))
        lines += read_small_file(text_between(line, "EnvironmentFiles=", " (")).value_or("") + "\n";
    std::vector<std::string_view> words;
    for (std::string_view line : split_lines(lines)) {
        if (trim(take_until(line, '=')) == name) words = split_words(line, " \t\r\n\"'\\");
    }
    return {words.begin(), words.end()};
}

/// The words of a service's ExecStart=. systemctl prints no quotes, so an argument with a space is
/// split. They must run `program` itself: a wrapper could ignore the option that asks only for a check.
Result<std::vector<std::string>> read_start_command(const std::string& name, const char* program) {
    const auto answer = checked_output(
        "systemctl", read_program({"systemctl", "show",
                                   "-pLoadState,ExecStart,Environment,EnvironmentFiles", name},
                                  kStartCheckTimeout));
    if (!answer) return fail(kNoVerdict, "cannot query systemd: " + answer.error().detail);
    const std::string shown = "\n" + *answer;
    if (const std::string state = text_between(shown, "\nLoadState=", "\n"); state != "loaded")
        return fail(Errno::NotFound, "systemd cannot load " + name + ".service (" + state + ")");
    const std::string path = text_between(shown, "\nExecStart={ path=", " ; ");
    if (path.starts_with('/') && ::access(path.c_str(), X_OK) != 0) return fail_posix(errno, path);
    const std::string command = text_between(shown, " ; argv[]=", " ; ignore_errors=");
    std::error_code unknown;
    if (!command.starts_with(path) || command.find("${") != std::string::npos ||
        std::filesystem::canonical(path, unknown).filename() != program)
        return fail(kNoVerdict, "ExecStart= of " + name + ".service has a wrapper or ${...}");
    std::vector<std::string> words;
    for (const std::string_view word : split_words(command)) {
        const auto parts = word.starts_with('$') ? expand_variable(shown, word.substr(1))
                                                 : std::vector{std::string(word)};
        words.insert(words.end(), parts.begin(), parts.end());
    }
    return words;
}

/// Runs `command`. If that is empty, runs the installed program with the running daemon's arguments.
Status test_daemon_start(const responses::Status& status, const std::vector<std::string>& command) {
    const std::string process = "/proc/" + std::to_string(status.pid);
    std::error_code error;
    std::string program = std::filesystem::read_symlink(process + "/exe", error);
    std::istringstream line(read_small_file(process + "/cmdline").value_or(""));
    std::vector<std::string> words;
    for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
    if (error || words.empty()) return fail(kNoVerdict, "the daemon has exited");
    program = command.empty() ? program.substr(0, program.rfind(" (deleted)")) : command.front();
    // Only the running daemon's arguments show which spaces are quoted.
    if (!command.empty() && joined(command, " ") != joined(words, " ")) words = command;
    // First, so that no option can take it as its value.
    words.insert(words.begin() + 1, "--check-start");
    const auto done =
        CFSGATE_TRY(read_program(words, kStartCheckTimeout, {}, {.program = program}));
    const std::string unusable = text_between(done.output, "\nunusable: ", "\n");
    if (!unusable.empty()) return fail(Errno::Invalid, unusable);
    // A shadow also lists the obstacles to replacing pmxcfs. Only code 1 concerns its own start.
    if (done.code == 0 || (status.shadow && done.code != 1)) return {};
    const std::string text = done.errors.substr(0, done.errors.find_last_not_of('\n') + 1);
    return fail(Errno::Invalid, text.empty() ? "exit code " + std::to_string(done.code)
                                             : text.substr(text.rfind('\n') + 1));
}

Status test_corosync_start(std::vector<std::string> words) {
    if (words.empty()) words = {"corosync"};
    words.insert(words.begin() + 1, "-t");
    // The test logs that corosync is exiting. A thread with its own mounts hides syslog from it.
    const auto test = [&] {
        if (::unshare(CLONE_NEWNS) == 0 &&
            ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0)
            ::mount("/dev/null", "/dev/log", nullptr, MS_BIND, nullptr);
        return read_program(words, kStartCheckTimeout);
    };
    const auto rejection =
        CFSGATE_TRY(corosync_rejection(std::async(std::launch::async, test).get()));
    return rejection.empty() ? Status() : fail(Errno::Invalid, rejection);
}

/// Calls `test` with the command of the unit. If that is unknown, `test` gets no words, and can still
/// find a fault in the configuration. An empty `unit` stands for a program that was started by hand.
Status test_start(const std::string& unit, const char* program,
                  const std::function<Status(const std::vector<std::string>&)>& test) {
    if (unit.empty()) return test({});
    const auto command = read_start_command(unit, program);
    if (command) return test(*command);
    if (command.error().code == kNoVerdict) CFSGATE_TRY(test({}));
    return tl::unexpected(command.error());
}

/// apt also holds this lock, while it waits for an answer.
bool is_dpkg_running() {
    const UniqueFd file(::open("/var/lib/dpkg/lock", O_RDONLY | O_CLOEXEC));
    struct flock lock{};
    lock.l_type = F_WRLCK;
    return ::fcntl(file.get(), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK &&
           read_small_file("/proc/" + std::to_string(lock.l_pid) + "/comm") == "dpkg\n";
}

health::Finding describe_start_failure(const std::string& program, const Error& error) {
    const std::string& rejection = error.detail;
    // In the middle of an upgrade, a program can lack its libraries or its unit.
    if (error.code == kNoVerdict || is_dpkg_running()) {
        return make_finding(health::warning("start-unchecked", health::kServiceCheck),
                            program + "'s next start was not checked" +
                                (error.code == kNoVerdict ? ": " : " while dpkg runs: ") +
                                rejection,
                            "When the cause has ended, check again before you restart it or "
                            "reboot: `cfsgate status`");
    }
    const health::Kind kind = health::problem("start-fails", health::kServiceCheck);
    if (rejection.find(kRingKey) == std::string::npos)
        return make_finding(kind, program + " would not start or serve as configured: " + rejection,
                            "Fix the cause before you restart it or reboot");
    // corosync's unit runs `cluster catch-up` first.
    return make_finding(kind, program + " would start only if it can fetch its key: " + rejection,
                        "To fetch it now from a member with quorum: `cfsgate cluster catch-up`");
}

}  // namespace

health::Findings check_next_start(const std::string& control, const responses::Status& status,
                                  Inquirer inquirer) {
    if (!status.service && control != default_paths::kControl) return {};
    // Other findings explain a corosync that is not running.
    const bool has_corosync = status.cluster && status.cluster->is_in_sync();
    const std::string inputs = std::to_string(status.pid) + (has_corosync ? " corosync" : "");
    const responses::FindingRecord last = health::read_record(control, "start");
    const bool is_timer = ::secure_getenv("TRIGGER_UNIT") != nullptr;
    const auto due = last.time + (is_timer ? kTimerCheckSecondsMax : kPollerCheckSecondsMax);
    const bool is_current = last.context == inputs && health::seconds_since_boot() < due;
    const bool stands =
        status.service ? inquirer == Inquirer::Poller && is_current : inquirer != Inquirer::Doctor;
    if (stands && last.findings.empty()) return {};
    health::Findings found;
    const auto add = [&](const char* program, const Status& tested) {
        if (!tested) found.push_back(describe_start_failure(program, tested.error()));
    };
    add("The daemon", test_start(status.service.value_or(""), "cfsgated",
                                 std::bind_front(test_daemon_start, std::cref(status))));
    if (has_corosync)
        add("corosync",
            test_start(status.service ? "corosync" : "", "corosync", test_corosync_start));
    // Without the record, the check is only repeated sooner.
    [[maybe_unused]] const Status saved = health::record_findings(control, "start", found, inputs);
    if (!found.empty()) return found;
    return {health::passed(health::kServiceCheck, "the next start passes its checks")};
}

}  // namespace cfsgate::clients
