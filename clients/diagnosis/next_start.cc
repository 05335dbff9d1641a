// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/next_start.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <iterator>
#include <sstream>
#include <system_error>
#include <vector>

#include "clients/cli/settings.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/node/host_operations.h"
#include "clients/diagnosis/unit_command.h"
#include "clients/host/corosync_settings.h"
#include "gateway/health/host_record.h"
#include "store/base/default_paths.h"
#include "store/base/display.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/base/text.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kStartCheckTimeout{20};
constexpr int kPollerCheckSecondsMax = 10;
constexpr int kTimerCheckSecondsMax = 240;

/// The value of an option, which may be attached to it. Empty if it is not given.
std::string option_value(const std::vector<std::string>& words, const std::string& option) {
    const std::string attached = option.starts_with("--") ? option + "=" : option;
    for (std::size_t i = 1; i < words.size(); ++i) {
        if (words[i] == option && i + 1 < words.size()) return words[i + 1];
        if (words[i].starts_with(attached)) return words[i].substr(attached.size());
    }
    return "";
}

/// `--check-start` sees the kernel's host name, but the next boot sets the one in /etc/hostname.
Status test_name_at_boot(const responses::Status& status, const std::vector<std::string>& words) {
    if (!status.cluster && !status.has_corosync_conf && status.own_guests == 0) return {};
    const auto text = read_small_file("/etc/hostname");
    if (!text && text.error().code == Errno::NotFound) return {};
    if (!text) return fail(kNoVerdict, text.error().detail);
    std::string name;
    for (std::string_view line : split_lines(*text)) {
        line = trim(line);
        if (name.empty() && !line.starts_with('#')) name = take_until(line, '.');
    }
    const auto* const listed =
        status.cluster ? status.cluster->find_node(status.cluster->node_id) : nullptr;
    if (name.empty() || name == status.node || (listed != nullptr && name == listed->name))
        return {};
    if (!option_value(words, "--node-name").empty()) return {};
    const Settings settings = CFSGATE_TRY(configured_settings(option_value(words, "--config")));
    if (settings.contains("node-name") && !settings.at("node-name").values.back().empty())
        return {};
    return fail(Errno::Invalid, "/etc/hostname sets the name '" + name +
                                    "' at the next boot, but /etc/pve knows this node as " +
                                    status.node);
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
    for (std::string_view printed : split_lines(done.output)) {
        if (take_until(printed, ' ') == "unusable:")
            return fail(Errno::Invalid, std::string(trim(printed)));
    }
    // A shadow also lists the obstacles to replacing pmxcfs. Only code 1 concerns its own start.
    if (done.code == 0 || (status.shadow && done.code != 1))
        return test_name_at_boot(status, words);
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
    if (!rejection.empty()) return fail(Errno::Invalid, rejection);
    // The test exits before votequorum reads its settings.
    const std::string path = option_value(words, "-c");
    const std::string text = CFSGATE_TRY(
        read_small_file(path.empty() ? default_paths::kCorosyncConf : path, limits::kFileBytesMax));
    const auto reasons = impossible_changes(text, text);
    return reasons.empty() ? Status() : fail(Errno::Invalid, joined(reasons, "; "));
}

/// Calls `test` with the command of the unit. If that is unknown, `test` gets no words, and can still
/// find a fault in the configuration. An empty `unit` stands for a program that was started by hand.
/// Adds a warning to `found` if the unit is disabled. Hooks can have any effect, so they are not run
/// but added to `unchecked`.
Status test_start(const std::string& unit, const char* program, health::Findings& found,
                  std::vector<std::string>& unchecked,
                  const std::function<Status(const std::vector<std::string>&)>& test) {
    if (unit.empty()) return test({});
    const auto shown = Systemd::local(kStartCheckTimeout)
                           .show(unit, std::string("WantedBy,RequiredBy,") + kCommandProperties);
    // UnitFileState is not "disabled" while the unit has an alias, as pve-cluster does.
    if (shown && (*shown)["LoadState"] == "loaded" &&
        ((*shown)["WantedBy"] + (*shown)["RequiredBy"]).find(".target") == std::string::npos) {
        found.push_back(make_finding(
            health::warning("unit-disabled", health::kServiceCheck),
            unit + ".service is disabled, so it starts at boot only if another unit needs it",
            "To enable it: `systemctl enable " + unit + "`"));
    }
    if (shown) std::ranges::move(list_foreign_hooks(*shown), std::back_inserter(unchecked));
    const auto command =
        shown ? read_start_command(*shown, program) : fail(kNoVerdict, shown.error().detail);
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
    std::vector<std::string> unchecked;
    const auto add = [&](const char* program, const Status& tested) {
        if (!tested) found.push_back(describe_start_failure(program, tested.error()));
    };
    add("The daemon", test_start(status.service.value_or(""), "cfsgated", found, unchecked,
                                 std::bind_front(test_daemon_start, std::cref(status))));
    if (has_corosync)
        add("corosync", test_start(status.service ? "corosync" : "", "corosync", found, unchecked,
                                   test_corosync_start));
    // Without the record, the check is only repeated sooner.
    [[maybe_unused]] const Status saved = health::record_findings(control, "start", found, inputs);
    if (found.empty()) {
        found = {health::passed(health::kServiceCheck, "the next start passes its checks")};
        if (status.shadow || (status.cluster && !has_corosync)) {
            unchecked.emplace_back(status.shadow ? "the next start of pmxcfs and corosync"
                                                 : "the next start of corosync");
        }
    }
    for (const std::string& text : unchecked)
        found.push_back(health::not_checked(health::kServiceCheck, text));
    return found;
}

}  // namespace cfsgate::clients
