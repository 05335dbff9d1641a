// SPDX-License-Identifier: Apache-2.0
// Starting, inspecting and ending shadow mode.
#include "clients/instance/shadow.h"

#include <chrono>
#include <filesystem>
#include <sstream>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/host/systemd.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
#include "clients/terminal/status.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/config_db/known_config_db.h"
#include "store/files/directory_lock.h"
#include "store/live/copy_store.h"

namespace cfsgate::clients {
namespace {

constexpr Option kPurgeShadow{.name = "purge", .help = "also delete the recorded history"};
constexpr Option kShadowStore{.name = "from",
                              .value = "DIR",
                              .help = "the shadow's store",
                              .initial = default_paths::kShadow};
constexpr std::chrono::seconds kShadowUnitTimeout{60};

/// The health timer outlives a stopped daemon, and would report the shadow as one.
Status disable_shadow_unit() {
    const Systemd systemd = Systemd::local(kShadowUnitTimeout);
    const bool was_in_use = is_shadow_enabled() || CFSGATE_TRY(systemd.is_active(kShadowUnit));
    CFSGATE_TRY(systemd.perform("disable --now", kShadowUnit));
    const char* const timer = "cfsgate-health.timer";
    if (!was_in_use || !CFSGATE_TRY(systemd.is_active(timer))) return {};
    return systemd.perform("stop", timer);
}

/// The unit does not report readiness, because pmxcfs's start would wait for that.
Status await_shadow(const std::string& control) {
    const auto deadline = std::chrono::steady_clock::now() + kShadowUnitTimeout;
    while (std::chrono::steady_clock::now() < deadline) {
        if (ask(control, requests::Sync{}).response) return {};
        if (!CFSGATE_TRY(Systemd::local(kShadowUnitTimeout).is_active(kShadowUnit))) break;
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    return fail(Errno::TimedOut,
                std::string("it is not recording; see: journalctl -u ") + kShadowUnit);
}

Status enable_shadow(const Arguments& arguments) {
    std::error_code not_a_link;
    const StatusAnswer running = ask_status(arguments.control);
    if ((running.status && !running.status->shadow) ||
        std::filesystem::read_symlink("/usr/bin/pmxcfs", not_a_link) == "cfsgated") {
        return fail(Errno::Invalid, "cfsgate already serves /etc/pve and records its history");
    }
    const std::string database = store::config_db_path(default_paths::kState);
    if (!exists(database))
        return fail(Errno::NotFound, database + " does not exist; this host has no pmxcfs");
    const bool was_enabled = is_shadow_enabled();
    CFSGATE_TRY(Systemd::local(kShadowUnitTimeout).perform("enable --now", kShadowUnit));
    Status started = await_shadow(arguments.control);
    if (!started && !was_enabled) CFSGATE_TRY(disable_shadow_unit());
    return started;
}

int run_shadow_enable(const Arguments& arguments) {
    if (const Status enabled = enable_shadow(arguments); !enabled) {
        return report({kFailed, "cannot enable shadow mode: " + enabled.error().detail});
    }
    print_line("Shadow mode is enabled. See: cfsgate shadow status");
    return kOk;
}

Status delete_shadow_store(const std::string& directory) {
    std::error_code error;
    std::filesystem::remove_all(directory, error);
    if (error) return fail_posix(error.value(), "cannot delete " + directory);
    return {};
}

int run_shadow_disable(const Arguments& arguments) {
    const std::string directory = default_paths::kShadow;
    Status done = disable_shadow_unit();
    if (done && arguments.has(kPurgeShadow)) done = delete_shadow_store(directory);
    if (!done) return report({kFailed, "cannot disable shadow mode: " + done.error().detail});
    print_line("Shadow mode is disabled.");
    if (exists(directory)) {
        print_line("The history in " + directory +
                   " contains secrets. To delete it: cfsgate shadow disable --purge");
    }
    return kOk;
}

/// The next start compares the store with config.db, as it does with any database that is new to it.
Status adopt_shadow_store(const std::string& from, const std::string& to) {
    const auto no_wait = std::chrono::seconds(0);
    const auto source_lock = CFSGATE_TRY(store::DirectoryLock::acquire(from, no_wait));
    const auto target_lock = CFSGATE_TRY(store::DirectoryLock::acquire(to, no_wait));
    CFSGATE_TRY(store::copy_store(from, to));
    return delete_shadow_store(from);
}

int run_shadow_adopt(const Arguments& arguments) {
    const std::string from = arguments.text(kShadowStore);
    if (const Status adopted = adopt_shadow_store(from, arguments.state); !adopted) {
        return report(
            {kFailed, "cannot take over the history in " + from + ": " + adopted.error().detail});
    }
    print_line("Moved the shadow's history to " + arguments.state);
    return kOk;
}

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

const DeclaredCommand kShadowEnableCommand({
    .name = "shadow enable",
    .summary = "Record the history of a running pmxcfs",
    .description =
        "Enables and starts cfsgate-shadow.service, which follows pmxcfs's database into "
        "/var/lib/cfsgate-shadow. pmxcfs is neither changed nor restarted.",
    .examples = {"cfsgate shadow enable"},
    .run = run_shadow_enable,
    .common = Common::Places,
    .listed = {Section::History, 15},
    .use = {Reach::Host, InShadow::Allowed},
});

const DeclaredCommand kShadowDisableCommand({
    .name = "shadow disable",
    .summary = "Stop recording the history of pmxcfs",
    .description =
        "Stops and disables cfsgate-shadow.service. The history is kept unless --purge is given.",
    .examples = {"cfsgate shadow disable --purge"},
    .options = {kPurgeShadow},
    .run = run_shadow_disable,
    .common = Common::Places,
    .listed = {Section::History, 17},
    .use = {Reach::Host, InShadow::Allowed},
});

const DeclaredCommand kShadowAdoptCommand({
    .name = "shadow adopt",
    .summary = "Move the shadow's store to the state directory",
    .description =
        "Installing cfsgate-pmxcfs runs this to keep the recorded history. The shadow and pmxcfs "
        "must "
        "be stopped, and the state directory must not have a store.",
    .examples = {"cfsgate shadow adopt"},
    .options = {kShadowStore},
    .run = run_shadow_adopt,
    .common = Common::Places,
    .use = {Reach::Files, InShadow::Allowed},
});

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
