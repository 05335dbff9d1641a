// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/host_findings.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "clients/cluster/formats/lists.h"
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

constexpr health::Kind kMirrorBehind = health::problem("mirror-behind", "mirror");
constexpr health::Kind kOperationUnfinished = health::problem("operation-unfinished", "operation");

health::Finding unit_unchecked(const std::string& unit, const Error& error) {
    return make_finding(
        health::warning("unit-unchecked", health::kServiceCheck),
        unit + " was not checked: " + error.detail,
        "Check that systemd responds: `systemctl status " + shell_quote(unit) + "`");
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

/// Reports the mount units that are enabled with the daemon's service, but neither mounted nor about to
/// be. Returns the mount points of the active ones.
std::vector<std::string> check_mount_units(const responses::Status& status,
                                           health::Report& report) {
    std::vector<std::string> active;
    std::error_code none_enabled;
    for (const auto& link : std::filesystem::directory_iterator(
             "/etc/systemd/system/" + *status.service + ".service.wants", none_enabled)) {
        if (link.path().extension() != ".mount") continue;
        const std::string unit = link.path().filename();
        const auto answer = Systemd::local().show(unit, "ActiveState,Job,Type,What,Where");
        if (!answer) {
            report.add(unit_unchecked(unit, answer.error()));
            continue;
        }
        const Systemd::Unit& shown = *answer;
        if (!shown["Job"].empty()) continue;
        const std::string state = shown["ActiveState"];
        if (state == "active" && status.nfs.stale_mounts.empty()) active.push_back(shown["Where"]);
        if (state != "inactive" && state != "failed") continue;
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
    return active;
}

/// A mirror with an invalid declaration exits before it records any progress.
void check_mirror_units(const std::vector<mirror::MirrorStatus>& known, health::Report& report) {
    constexpr std::string_view kPrefix = "cfsgate-mirror@";
    std::error_code none_enabled;
    for (const auto& link : std::filesystem::directory_iterator(
             "/etc/systemd/system/multi-user.target.wants", none_enabled)) {
        const std::string unit = link.path().stem();
        if (!unit.starts_with(kPrefix)) continue;
        const std::string name = unit.substr(kPrefix.size());
        if (std::ranges::count(known, name, &mirror::MirrorStatus::name) > 0) continue;
        const auto shown = Systemd::local().show(unit, "ActiveState");
        if (!shown) report.add(unit_unchecked(unit, shown.error()));
        if (!shown || (*shown)["ActiveState"] != "failed") continue;
        report.add(kMirrorBehind, "The mirror " + name + " has failed to start",
                   "Find the cause with `journalctl -u " + unit + "`, then run: `systemctl start " +
                       unit + "`");
    }
}

void check_backup_job(const responses::Status& status, health::Report& report) {
    const std::string marker = status.store.directory + "/" + kBackupMarkerFile;
    const auto runs = health::is_marked_running(marker);
    if (runs ? *runs : runs.error().code == Errno::NotFound) return;
    report.add(health::warning("backup-failed", "backup"),
               runs ? "The last backup job failed or is incomplete"
                    : "Cannot check the last backup job: " + runs.error().detail,
               "To repeat it and see the cause, run: `cfsgate backup-job`; if this node needs no "
               "such backups, delete " +
                   marker);
}

/// The corosync package starts corosync with a sample file on hosts that belong to no cluster.
void check_standalone(const std::string& control, const responses::Status& status,
                      health::Report& report) {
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

void check_service(const std::string& control, const responses::Status& status,
                   const std::vector<std::string>& export_mounts, Inquirer inquirer,
                   health::Report& report) {
    const health::Findings failed = probe_service(control, status, export_mounts);
    // The steps of a cluster command pass through states in which the node would not start.
    if (!is_command_running(LogScope::Host) && !is_command_running(LogScope::Cluster)) {
        check_standalone(control, status, report);
        // The start check would wait for whatever a probe has waited for.
        if (failed.empty()) report.add(check_next_start(control, status, inquirer));
    }
    report.add(failed);
    if (failed.empty()) report.add(health::passed(health::kServiceCheck, "all probes have passed"));
}

}  // namespace

void check_operation_logs(const std::string& state_directory, health::Report& report) {
    for (const LogScope scope : {LogScope::Host, LogScope::Cluster}) {
        const std::string path = operation_log_path(state_directory, scope);
        if (exists(path) && !is_command_running(scope)) check_operation_log(path, report);
    }
}

health::Findings find_own_problems(const std::string& control, const responses::Status& status,
                                   Inquirer inquirer) {
    health::Report report(status.node);
    if (!status.store.directory.empty()) {
        check_operation_logs(status.store.directory, report);
        check_backup_job(status, report);
    }
    report.add(recorded_ssh_failures(control, status));
    report.add(health::read_record(control, health::kMailJob).findings);
    const std::vector<mirror::MirrorStatus> mirrors = mirror::read_mirror_statuses(control);
    for (const mirror::MirrorStatus& mirror : mirrors) {
        if (mirror.is_behind) report.add(judge_mirror(mirror));
    }
    std::vector<std::string> export_mounts;
    if (status.service) {
        export_mounts = check_mount_units(status, report);
        check_mirror_units(mirrors, report);
    }
    for (const responses::FindingRecord& outcome : git::read_outcomes(control))
        report.add(outcome.findings);
    const bool is_on_host = is_on_host_of(control, status);
    // After a handover, a probe of the mount would wait too, and this status would be outdated by then.
    const bool is_waiting = status.cluster && status.cluster->awaits_sync;
    if (is_on_host && !is_waiting) {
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
    health::Findings all = health::find_problems(status);
    append(all, inquirer == Inquirer::Doctor ? lines : of_host);
    return all;
}

}  // namespace cfsgate::clients
