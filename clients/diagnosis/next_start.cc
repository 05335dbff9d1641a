// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/next_start.h"

#include <chrono>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <vector>

#include "clients/cluster/node/host_operations.h"
#include "gateway/health/host_record.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"
#include "store/base/process.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kStartCheckTimeout{20};
/// The start also depends on what describe_start_inputs() omits, such as libraries and certificates.
constexpr int kPassedCheckSecondsMax = 3600;

/// Runs the installed program with the running daemon's arguments. Empty if it would start.
/// Errors: TimedOut, also if the running daemon has exited before the check; system errors.
Result<std::string> daemon_rejection(const responses::Status& status) {
    const std::string process = "/proc/" + std::to_string(status.pid);
    std::error_code error;
    const std::string program = std::filesystem::read_symlink(process + "/exe", error);
    std::istringstream line(read_small_file(process + "/cmdline").value_or(""));
    std::vector<std::string> words;
    for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
    if (error || words.empty()) return fail(Errno::TimedOut, "the daemon has exited");
    words.emplace_back("--check-start");
    const auto done = read_program(words, kStartCheckTimeout, {},
                                   {.program = program.substr(0, program.rfind(" (deleted)"))});
    if (!done) return tl::unexpected(done.error());
    constexpr std::string_view kUnusable = "\nunusable: ";
    if (const std::size_t at = done->output.find(kUnusable); at != std::string::npos) {
        const std::string rest = done->output.substr(at + kUnusable.size());
        return rest.substr(0, rest.find('\n'));
    }
    // A shadow also lists the obstacles to replacing pmxcfs. Only code 1 concerns its own start.
    if (done->code == 0 || (status.shadow && done->code != 1)) return std::string();
    const std::string text = done->errors.substr(0, done->errors.find_last_not_of('\n') + 1);
    return text.empty() ? "exit code " + std::to_string(done->code)
                        : text.substr(text.rfind('\n') + 1);
}

std::string describe_start_inputs(const responses::Status& status) {
    std::string text = std::to_string(status.pid) + (status.is_installed ? "" : " replaced");
    for (const char* const path : {default_paths::kConfig, "/etc/hosts", "/etc/hostname",
                                   "/etc/corosync", default_paths::kCorosyncConf}) {
        std::error_code missing;
        text +=
            " " + std::to_string(
                      std::filesystem::last_write_time(path, missing).time_since_epoch().count());
    }
    return text;
}

}  // namespace

std::optional<health::Findings> check_next_start(const std::string& control,
                                                 const responses::Status& status, bool always) {
    if (!status.service && control != default_paths::kControl) return {};
    const std::string inputs = describe_start_inputs(status);
    const responses::FindingRecord last = health::read_record(control, "start");
    health::Findings found;
    const bool is_recent = health::seconds_since_boot() - last.time < kPassedCheckSecondsMax;
    const bool is_current = is_recent && last.context == inputs;
    if (!always && last.findings.empty() && (is_current || !status.service)) return found;
    bool is_unchecked = false;
    const auto add = [&](const std::string& program, const Result<std::string>& tested) {
        const std::string rejection = tested ? *tested : tested.error().detail;
        const bool has_verdict = tested || tested.error().code != Errno::TimedOut;
        if (!has_verdict) is_unchecked = true;
        if (!has_verdict || rejection.empty()) return;
        found.push_back(
            make_finding(health::problem("start-fails", health::kServiceCheck),
                         program + " would not start or serve as configured: " + rejection,
                         "Fix the cause before you restart it or reboot"));
    };
    add("The daemon", daemon_rejection(status));
    // Other findings explain a corosync that is not running.
    if (status.cluster && status.cluster->is_in_sync())
        add("corosync", corosync_rejection(read_program({"corosync", "-t"}, kStartCheckTimeout)));
    if (is_unchecked && found.empty())
        return last.findings.empty() ? std::nullopt : std::optional(last.findings);
    // Without the record, the check is only repeated sooner.
    [[maybe_unused]] const Status saved = health::record_findings(control, "start", found, inputs);
    return found;
}

}  // namespace cfsgate::clients
