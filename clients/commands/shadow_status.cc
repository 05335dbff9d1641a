// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "clients/terminal/status.h"
#include "store/base/process.h"

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kSwitchCheckTimeout{60};

/// Beside this program, or in the next directory of a build.
std::string daemon_program() {
    std::error_code error;
    const auto directory = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
    const auto beside = directory / "cfsgated";
    return std::filesystem::exists(beside, error) ? beside : directory / "../gateway/cfsgated";
}

/// The daemon checks them outside the unit, to which pmxcfs's directory is read-only.
std::vector<std::string> host_obstacles(const responses::Status& status) {
    const auto done =
        read_program({daemon_program(), "--check-start", "--shadow", status.store.directory,
                      "--state", status.shadow->source, "--node-name", status.node},
                     kSwitchCheckTimeout);
    if (!done) return {"cannot check this host: " + done.error().detail};
    std::vector<std::string> found;
    std::istringstream lines(done->output.empty() && done->code != 0 ? done->errors : done->output);
    for (std::string line; std::getline(lines, line);) found.push_back(line);
    return found;
}

std::vector<std::string> switch_obstacles(const responses::Status& status) {
    std::vector<std::string> found = host_obstacles(status);
    if (status.shadow->failure)
        found.push_back("the shadow is not recording: " + *status.shadow->failure);
    if (status.shadow->differences > 0)
        found.emplace_back("cfsgate and pmxcfs have differed; please report it");
    if (status.tree.bytes > status.tree.bytes_max ||
        status.tree.entries > status.tree.entries_max) {
        found.emplace_back(
            "/etc/pve exceeds cfsgate's size limits; raise tree-bytes-max and entries-max");
    }
    return found;
}

void print_findings(const char* title, const std::vector<responses::ShadowFinding>& findings) {
    if (!findings.empty()) print_line(title);
    for (const auto& finding : findings)
        print_line("  " + time_text(finding.time) + "  " + finding.text);
}

int run_shadow_status(const Arguments& arguments) {
    // The status shows why this fails, and counts the latest changes if it does not.
    [[maybe_unused]] const Answer synced = ask(arguments.control, requests::Sync{});
    const StatusAnswer answer = ask_status(arguments.control);
    if (!answer.status) {
        return report(
            {answer.error.code, "the shadow is not running; to start it: cfsgate shadow enable (" +
                                    answer.error.text + ")"});
    }
    if (!answer.status->shadow)
        return report({kFailed, "this daemon is not in shadow mode; see cfsgate status"});
    const responses::Shadow& shadow = *answer.status->shadow;
    const std::vector<std::string> obstacles = switch_obstacles(*answer.status);
    if (arguments.json) {
        nlohmann::json document = responses::encode(shadow);
        document["obstacles"] = obstacles;
        print_json(document);
        return kOk;
    }
    print_line(shadow_fact(shadow));
    if (shadow.is_wal_deleted) print_line("Warning: " + health::deleted_wal_finding().text());
    if (shadow.transfers > 0) {
        print_line("State transfers and edits of config.db, copied without comparing: " +
                   std::to_string(shadow.transfers));
    }
    print_findings("Last differences:", shadow.last_differences);
    print_findings("Last gaps, of which history has only the net change:", shadow.last_gaps);
    print_line(obstacles.empty()
                   ? "Nothing was found that would prevent a switch to cfsgate on this host."
                   : "These would prevent a switch to cfsgate on this host:");
    for (const std::string& obstacle : obstacles) print_line("  " + obstacle);
    print_line("This shows whether cfsgate's store applies this host's changes as pmxcfs does.");
    print_line("It does not test cfsgate's FUSE mount, IPC service or cluster protocol.");
    return obstacles.empty() ? kOk : kFailed;
}

}  // namespace

const DeclaredCommand kShadowStatusCommand({
    .name = "shadow status",
    .summary = "Show what the shadow has compared with pmxcfs",
    .description =
        "Counts the changes followed, the differences from pmxcfs and the gaps in the history, and "
        "lists what would prevent a switch to cfsgate on this host. Exits with 1 if there is such "
        "an obstacle, except with --json.",
    .examples = {"cfsgate shadow status"},
    .run = run_shadow_status,
    .listed = {Section::History, 16},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
