// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/host_findings.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "clients/cluster/model/operation_record.h"
#include "clients/cluster/node/lock.h"
#include "clients/diagnosis/doctor_checks.h"
#include "clients/diagnosis/probes.h"
#include "clients/diagnosis/ssh_findings.h"
#include "clients/git/outcomes.h"
#include "clients/host/corosync_settings.h"
#include "clients/host/systemd.h"
#include "clients/mirror/progress.h"
#include "gateway/health/host_record.h"
#include "store/base/default_paths.h"
#include "store/base/files.h"
#include "store/base/last_backup.h"
#include "store/base/quoting.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr health::Kind kBackupFailed = health::warning("backup-failed", "backup");
constexpr health::Kind kMirrorBehind = health::problem("mirror-behind", "mirror");
constexpr health::Kind kOperationUnfinished = health::problem("operation-unfinished", "operation");

health::Finding unit_unchecked(const std::string& unit, const Error& error) {
    return make_finding(
        health::warning("unit-unchecked", health::kServiceCheck),
        unit + " was not checked: " + error.detail,
        "Check that systemd responds: `systemctl status " + shell_quote(unit) + "`");
}

/// The links in a directory of systemd's configuration, which is missing if there are none.
Result<std::vector<std::filesystem::path>> enabled_units(const std::string& wanted_by) {
    const std::string directory = "/etc/systemd/system/" + wanted_by + ".wants";
    std::vector<std::filesystem::path> links;
    std::error_code error;
    for (const auto& link : std::filesystem::directory_iterator(directory, error))
        links.push_back(link.path().filename());
    if (error && error.value() != ENOENT) return fail_posix(error.value(), directory);
    return links;
}

void check_operation_log(const std::string& path, health::Report& report) {
    const auto text = read_small_file(path, limits::kFileBytesMax);
    const auto record = text ? parse_operation_record(*text) : tl::unexpected(text.error());
    if (!record) {
        return report.add(kOperationUnfinished,
                          "Cannot read " + path + ": " + record.error().detail,
                          "Delete it, then repeat the last cluster command");
    }
    const std::string by_hand =
        record->is_needed() ? "" : "; if you have finished or undone it by hand, delete " + path;
    const auto add = [&](const OperationProgress& one, const char* effect) {
        report.add(
            kOperationUnfinished, "A cluster command has not finished " + describe(one) + effect,
            (one.command.empty()
                 ? "Repeat it on this node"
                 : "Repeat `cfsgate " + one.command + "` on this node, with the same arguments") +
                by_hand);
    };
    add(*record, record->starts.empty() ? "" : "; HA services may be stopped");
    for (const OperationProgress& earlier : record->earlier) add(earlier, "");
}

health::Finding judge_mirror(const mirror::MirrorStatus& mirror) {
    const std::string unit = "cfsgate-mirror@" + mirror.name;
    return make_finding(kMirrorBehind,
                        "The mirror " + mirror.name + " is behind: " + mirror.problem,
                        mirror.is_running ? "Find the cause with `systemctl status " + unit +
                                                "`; if it hangs: `systemctl restart " + unit + "`"
                                          : "To start it: `systemctl start " + unit +
                                                "`; to delete its copy: `cfsgate mirror --remove " +
                                                mirror.name + "`");
}

bool serves_loopback(const responses::NfsServer& server) {
    return std::ranges::any_of(server.addresses, [](const std::string& address) {
        return address.starts_with("127.0.0.1:") || address.starts_with("0.0.0.0:");
    });
}

struct ExportMounts {
    std::vector<std::string> points;  ///< that can be probed
    bool is_complete = true;          ///< no other unit may be mounted
};

/// Reports the mount units that are enabled with the daemon's service, but neither mounted nor about to
/// be. Returns the mounted ones.
ExportMounts check_mount_units(const responses::Status& status, health::Report& report) {
    if (!status.service) return {};
    const auto links = enabled_units(*status.service + ".service");
    if (!links) {
        report.add(unit_unchecked("*.mount", links.error()));
        return {{}, false};
    }
    ExportMounts mounts;
    for (const std::filesystem::path& link : *links) {
        if (link.extension() != ".mount") continue;
        const std::string unit = link;
        const auto answer = Systemd::local().show(unit, "ActiveState,Job,Type,What,Where");
        if (!answer) report.add(unit_unchecked(unit, answer.error()));
        const std::string state =
            answer && (*answer)["Job"].empty() ? (*answer)["ActiveState"] : std::string();
        if (state == "active" && status.nfs.stale_mounts.empty()) {
            mounts.points.push_back((*answer)["Where"]);
            continue;
        }
        if (state != "inactive" && state != "failed") {
            mounts.is_complete = false;
            continue;
        }
        const Systemd::Unit& shown = *answer;
        const bool is_export_off = (shown["Type"] == "nfs" && !status.nfs.enabled) ||
                                   (shown["Type"] == "9p" && !status.p9.enabled);
        std::string remedy = "To mount it, run: `systemctl start ";
        if (is_export_off) {
            remedy = "Its export is off. To disable it, run: `systemctl disable ";
        } else if (shown["What"].starts_with("127.0.0.1:") && !serves_loopback(status.nfs)) {
            remedy = "Make the export available on 127.0.0.1 first; check nfs-listen. " + remedy;
        }
        report.add(health::warning("mount-unit-stopped", "exports"),
                   unit + " is enabled, but not mounted", remedy + shell_quote(unit) + "`");
    }
    return mounts;
}

/// A mirror with an invalid declaration exits before it records any progress. Returns whether
/// each enabled mirror has recorded some.
bool check_mirror_units(const std::vector<mirror::MirrorStatus>& known, health::Report& report) {
    constexpr std::string_view kPrefix = "cfsgate-mirror@";
    const auto links = enabled_units("multi-user.target");
    if (!links) {
        report.add(unit_unchecked("cfsgate-mirror@*", links.error()));
        return false;
    }
    bool are_known = true;
    for (const std::filesystem::path& link : *links) {
        const std::string unit = link.stem();
        if (!unit.starts_with(kPrefix)) continue;
        const std::string name = unit.substr(kPrefix.size());
        if (std::ranges::count(known, name, &mirror::MirrorStatus::name) > 0) continue;
        are_known = false;
        const auto shown = Systemd::local().show(unit, "ActiveState");
        if (!shown) report.add(unit_unchecked(unit, shown.error()));
        if (!shown || (*shown)["ActiveState"] != "failed") continue;
        report.add(kMirrorBehind, "The mirror " + name + " has failed to start",
                   "Find the cause with `journalctl -u " + unit + "`, then run: `systemctl start " +
                       unit + "`");
    }
    return are_known;
}

void check_mirrors(const std::string& control, const responses::Status& status,
                   health::Report& report) {
    const std::vector<mirror::MirrorStatus> mirrors = mirror::read_mirror_statuses(control);
    for (const mirror::MirrorStatus& mirror : mirrors) {
        if (mirror.is_behind) report.add(judge_mirror(mirror));
    }
    if (!status.service || check_mirror_units(mirrors, report)) report.conclude({"mirror-behind"});
}

void check_backup_job(const responses::Status& status, health::Report& report) {
    const std::string marker = status.store.directory + "/" + kBackupMarkerFile;
    const auto runs = health::is_marked_running(marker);
    if (!runs && runs.error().code == Errno::NotFound) return report.conclude({kBackupFailed.id});
    if (runs && *runs) {
        // A job that runs has not succeeded yet.
        for (const health::Finding& last : status.findings) {
            if (last.id == kBackupFailed.id && last.reporter == status.node) report.add(last);
        }
        return;
    }
    report.add(kBackupFailed,
               runs ? "The last backup job failed or is incomplete"
                    : "Cannot check the last backup job: " + runs.error().detail,
               "To repeat it and see the cause, run: `cfsgate backup-job`; if this node needs no "
               "such backups, delete " +
                   marker);
}

/// The corosync package starts corosync with a sample file on hosts that belong to no cluster.
void check_standalone(const std::string& control, const responses::Status& status,
                      health::Report& report) {
    report.conclude({"standalone-in-cluster"});
    if (status.mode != responses::DaemonMode::Local || control != default_paths::kControl) return;
    if (status.has_corosync_conf) return;  // a member that was started with --local on purpose
    const auto text = read_small_file(default_paths::kCorosyncConf, limits::kFileBytesMax);
    if ((text && is_example(*text)) || !is_corosync_running()) return;
    report.add(health::problem("standalone-in-cluster", health::kServiceCheck),
               "corosync runs on this host and can vote in a cluster, but the daemon does not "
               "replicate /etc/pve",
               "Stop its vote with `systemctl stop corosync`. Then join the cluster again with "
               "cfsgate cluster join, or stay standalone: `cfsgate cluster clean`");
}

bool has_finding(const health::Findings& findings, std::string_view id) {
    return std::ranges::count(findings, id, &health::Finding::id) > 0;
}

void check_start(const std::string& control, const responses::Status& status, Inquirer inquirer,
                 health::Report& report) {
    const health::Findings lines = check_next_start(control, status, inquirer);
    report.add(lines);
    // Without a line, a service's last check has passed and still stands.
    const bool has_run =
        !lines.empty() || status.service || !health::read_record(control, "start").context.empty();
    const bool skips_corosync =
        status.cluster ? !status.cluster->is_in_sync() : status.has_corosync_conf && !status.shadow;
    if (has_run && !skips_corosync && !has_finding(lines, "start-unchecked"))
        report.conclude({"start-fails"});
}

void check_service(const std::string& control, const responses::Status& status,
                   const ExportMounts& exports, Inquirer inquirer, health::Report& report) {
    const health::Findings failed = probe_service(control, status, exports.points);
    report.conclude({"pmxcfs-unavailable", "ipc-failed", "directory-unwritable"});
    if (exports.is_complete) report.conclude({"mount-failed"});
    if (!has_finding(failed, "pmxcfs-unavailable")) report.conclude({"pmxcfs-no-quorum"});
    // The steps of a cluster command pass through states in which the node would not start.
    if (!is_command_running(LogScope::Host) && !is_command_running(LogScope::Cluster)) {
        check_standalone(control, status, report);
        // The start check would wait for whatever a probe has waited for.
        if (failed.empty()) check_start(control, status, inquirer, report);
    }
    report.add(failed);
    if (failed.empty()) report.add(health::passed(health::kServiceCheck, "all probes have passed"));
}

void check_jobs(const std::string& control, const responses::Status& status,
                health::Report& report) {
    if (!status.store.directory.empty()) {
        check_operation_logs(status.store.directory, report);
        check_backup_job(status, report);
    }
    check_recorded_ssh_logins(control, status, report);
    report.add(health::read_record(control, health::kMailJob).findings);
    check_mirrors(control, status, report);
    for (const responses::FindingRecord& outcome : git::read_outcomes(control))
        report.add(outcome.findings);
    report.conclude({"record-unreadable"});
}

}  // namespace

void check_operation_logs(const std::string& state_directory, health::Report& report) {
    bool has_log = false;
    for (const LogScope scope : {LogScope::Host, LogScope::Cluster}) {
        const std::string path = operation_log_path(state_directory, scope);
        if (!exists(path)) continue;
        has_log = true;
        if (!is_command_running(scope)) check_operation_log(path, report);
    }
    if (!has_log) report.conclude({kOperationUnfinished.id});
}

health::Report assess_own_node(const std::string& control, const responses::Status& status,
                               Inquirer inquirer) {
    health::Report report = health::assess(status);
    const health::Findings of_daemon = report.take();
    check_jobs(control, status, report);
    const ExportMounts export_mounts = check_mount_units(status, report);
    const bool is_on_host = is_on_host_of(control, status);
    // After a handover, a probe of the mount would wait too, and this status would be outdated by then.
    const bool is_waiting = status.cluster && status.cluster->awaits_sync;
    const bool can_probe = is_on_host && !is_waiting;
    if (can_probe) {
        check_service(control, status, export_mounts, inquirer, report);
    } else {
        report.add(health::not_checked(
            health::kServiceCheck, is_on_host
                                       ? "cannot probe it while it waits for the cluster"
                                       : "cannot probe it from another container or a sandbox"));
        for (const health::Finding& last : status.findings) {
            if (last.check == health::kServiceCheck && last.reporter == status.node)
                report.add(last);
        }
    }
    const health::Findings lines = report.take();
    health::Findings of_host = lines;
    std::erase_if(of_host,
                  [](const health::Finding& one) { return one.id.empty() && !one.is_problem(); });
    if (const Status recorded =
            is_on_host ? health::record_findings(control, health::kHostJob, of_host) : Status();
        !recorded) {
        std::fprintf(stderr, "warning: cannot update the host's findings in the metrics: %s\n",
                     printable(recorded.error().detail).c_str());
    }
    for (const health::Finding& finding : of_daemon) report.add(finding, finding.node);
    const bool wants_lines =
        inquirer == Inquirer::Doctor || (inquirer == Inquirer::Person && !can_probe);
    report.add(wants_lines ? lines : of_host);
    return report;
}

health::Findings find_own_problems(const std::string& control, const responses::Status& status,
                                   Inquirer inquirer) {
    return assess_own_node(control, status, inquirer).take();
}

}  // namespace cfsgate::clients
