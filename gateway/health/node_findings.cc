// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>

#include "gateway/health/areas.h"
#include "gateway/health/proxmox_features.h"
#include "store/base/display.h"
#include "store/base/quoting.h"
#include "store/history/undo_command.h"

namespace cfsgate::health {
namespace {

constexpr Kind kNfsUnavailable = problem("nfs-unavailable", "exports");
constexpr Kind kP9Unavailable = problem("9p-unavailable", "exports");
constexpr Kind kTrialOverdue = problem("trial-overdue", "trial");
constexpr Kind kTrialPending = warning("trial-pending", "trial");

constexpr std::uint64_t kMebibyte = 1ULL << 20;
constexpr std::uint64_t kFreeWarning = 256 * kMebibyte;
constexpr std::uint64_t kFreeProblem = 32 * kMebibyte;
constexpr std::uint64_t kNearlyFullPercent = 90;
constexpr std::uint64_t kWriteWaitMsMax = 10'000;
/// A corosync that has stalled a write has also left a query unanswered, for 5 s or more.
constexpr std::uint64_t kCorosyncSilentMs = 3000;
/// The probes pass with two, because they reuse IPC rings. Each new IPC client needs five.
constexpr std::int64_t kFreeDescriptorsMin = 64;
/// Three periods of cfsgate-health.timer.
constexpr std::int64_t kProbesAgeSecondsMax = 180;
constexpr std::int64_t kDaySeconds = 24L * 3600;
/// pveupdate renews a certificate two weeks before it expires.
constexpr std::int64_t kCertificateWarningSeconds = 7 * kDaySeconds;
constexpr std::int64_t kBackupAgeSecondsMax = 2 * kDaySeconds;
/// A host that was off catches up on its backup within the first hour.
constexpr std::int64_t kBackupGraceSeconds = 2L * 3600;

void check_store(const responses::Status& status, Report& report) {
    report.conclude({"store-failed", "nearly-full"});
    if (!status.store.failure) report.conclude({"write-failed"});
    if (status.store.failure) {
        report.add(problem("store-failed", "store"),
                   "The store is rejecting writes: " + *status.store.failure,
                   "Fix the cause; writes resume automatically unless a restart is "
                   "requested (see /usr/share/doc/cfsgate/reference/faults.md)");
    } else if (status.store.trouble) {
        report.add(problem("write-failed", "store"),
                   "The last change could not be stored: " + *status.store.trouble,
                   "Fix that cause; the next successful write clears this problem");
    }
    if (status.store.in_memory) {
        report.add(warning("store-in-memory", "disk"),
                   status.store.directory +
                       " is in memory (tmpfs or ramfs), so a power failure loses this node's files "
                       "and history",
                   "Stop the daemon, and move the directory to a disk");
    }
    // Other findings explain a wait for quorum or for a state sync.
    const bool can_write = !status.cluster || is_current(*status.cluster);
    if (can_write) report.conclude({"writes-stalled"});
    if (can_write && status.sequencer.oldest_waiting_ms > kWriteWaitMsMax) {
        const bool is_corosync_silent =
            status.cluster && status.cluster->corosync_wait_ms > kCorosyncSilentMs;
        report.add(problem("writes-stalled", "store"),
                   "A change has been waiting on this node for " +
                       std::to_string(status.sequencer.oldest_waiting_ms / 1000) + " s",
                   is_corosync_silent
                       ? "corosync is not responding; saves resume when it does"
                       : "Check dmesg and iostat for a hung or overloaded disk; saves resume "
                         "automatically");
    }
    if (const std::uint64_t percent = status.tree.percent_full(); percent >= kNearlyFullPercent) {
        report.add(problem("nearly-full", "store"),
                   "/etc/pve is " + std::to_string(percent) + "% full",
                   "Delete unneeded files, or raise --entries-max and "
                   "--tree-bytes-max on all nodes");
    }
}

void check_config_db(const responses::Status& status, Report& report) {
    report.conclude({"config-db-outdated", "config-db-edited", "config-db-unmerged"});
    if (!status.config_db) return;
    const responses::ConfigDb& copy = *status.config_db;
    if (copy.failure) {
        report.add(problem("config-db-outdated", "config.db"),
                   "config.db is out of date: " + *copy.failure,
                   "Fix the cause; the update is retried automatically");
    }
    if (copy.edited) {
        report.add(problem("config-db-edited", "config.db"), "config.db was edited",
                   "To apply the edits: " + how_to_restart(status.service));
    }
    if (copy.unmerged) {
        report.add(problem("config-db-unmerged", "config.db"),
                   "Edits of config.db are not applied yet: " + *copy.unmerged,
                   "They are applied as soon as this node can write");
    }
}

Finding judge_mass_deletion(const responses::Notice& notice) {
    std::string remedy = "No snapshot could be saved; `cfsgate history` shows the deletions";
    if (notice.path && notice.location.starts_with('@')) {
        remedy = "To restore that directory, which also reverts later changes in it: `" +
                 store::undo_command(*notice.path, notice.location.substr(1)) + "`";
    }
    Finding finding = make_finding(
        warning("mass-deletion", "notices"), notice.message + " (" + time_text(notice.time) + ")",
        remedy + ". If it was intended: `cfsgate acknowledge " + notice.id + "`");
    finding.time = notice.time;
    return finding;
}

/// Empty for a notice about data that was replaced or set aside.
std::optional<Finding> judge_event(const responses::Status& status,
                                   const responses::Notice& notice) {
    const std::string dated = notice.message + " (" + time_text(notice.time) + ")";
    const std::string acknowledge = "`cfsgate acknowledge " + notice.id + "`";
    if (notice.kind == store::kMassDeletionNotice) return judge_mass_deletion(notice);
    if (notice.kind == "history-gap") {
        return make_finding(warning("history-gap", "notices"), dated,
                            "The edits in the gap cannot be listed or undone on this node. Check "
                            "the disk, then run: " +
                                acknowledge);
    }
    if (notice.kind == "repeated-crashes") {
        const std::string log =
            status.service ? "`journalctl -u " + *status.service + "`" : "its log";
        return make_finding(warning("repeated-crashes", "notices"), dated,
                            "Find the cause in " + log + ", then run: " + acknowledge);
    }
    if (notice.kind != kUnsupportedFeatureNotice) return {};
    // Without the time, members can tell that they have the same finding.
    return make_finding(
        warning("feature-unsupported", "notices"), notice.message,
        "Upgrade cfsgate. If you can do without that part of Proxmox VE: " + acknowledge);
}

void check_notices(const responses::Status& status, Report& report) {
    // An unreadable notice can be of any kind.
    if (std::ranges::count(status.notices, "unreadable", &responses::Notice::kind) == 0)
        report.conclude({"data-set-aside", "mass-deletion", "history-gap", "repeated-crashes",
                         "feature-unsupported"});
    for (const responses::Notice& notice : status.notices) {
        if (auto finding = judge_event(status, notice)) {
            report.add(std::move(*finding));
            continue;
        }
        std::string summary = notice.message + " (" + time_text(notice.time) + ")";
        if (!notice.location.empty()) {
            summary += notice.location.starts_with('@')
                           ? ". That data is in the snapshot " + notice.location.substr(1)
                           : ". That data is in " + notice.location;
            summary += ", which contains secrets";
        }
        const bool was_requested = notice.kind == "reset-for-join" ||
                                   notice.kind == "edits-adopted" ||
                                   notice.kind == "state-continued";
        report.add(problem("data-set-aside", "notices").as_warning(was_requested), summary,
                   "When you have reviewed this: `cfsgate acknowledge " + notice.id + "`");
    }
}

void check_history(const responses::History& history, Report& report) {
    if (history.failure) {
        report.add(warning("history-not-condensed", "history"),
                   "History cannot be condensed: " + *history.failure,
                   "Fix the cause and run `cfsgate snapshot`, or old changes expire early");
    }
    if (history.is_short) {
        report.add(warning("history-short", "history"),
                   "History reaches back only to " + time_text(history.oldest.value_or(0)) +
                       ", less than the configured " + counted(history.configured_days(), "day"),
                   "If it does not grow, raise history-mib or list frequently rewritten "
                   "files in history-ignore");
    }
}

void check_audit_log(const responses::AuditLog& audit, Report& report) {
    if (audit.failure) {
        report.add(warning("audit-log-stalled", "history"),
                   "The audit log is stalled: " + *audit.failure,
                   "Fix the cause; the waiting edits are then logged automatically");
    }
    if (audit.dropped > 0) {
        report.add(warning("audit-log-incomplete", "history"),
                   "The audit log has missed " + counted(audit.dropped, "change"),
                   "See `journalctl CFSGATE_ACTION=gap`. Restarting the daemon clears this");
    }
}

std::string time_left(const responses::Trial& trial) {
    const auto minutes = trial.seconds_left / 60;
    return minutes < 2 ? std::to_string(trial.seconds_left) + " s"
                       : std::to_string(minutes) + " min";
}

Finding judge_other_trial(const responses::Trial& trial) {
    const std::string subject =
        "The trial of " + joined(trial.paths) + ", started on " + trial.node + ",";
    if (trial.rolled_back) {
        std::string text = subject + " was rolled back at " +
                           time_text(static_cast<std::time_t>(*trial.rolled_back));
        for (const std::string& note : trial.notes) text += "; " + note;
        return make_finding(warning("trial-rolled-back", "trial"), text,
                            "`cfsgate history` shows the changes. This note ends after a day");
    }
    // Without the option, both commands would end this node's own trial, or refuse to choose.
    const std::string option = " --node " + trial.node + "`";
    if (trial.seconds_left == 0) {
        return make_finding(kTrialOverdue.as_warning(),
                            subject + " has expired, but that node has not rolled it back",
                            "Run `cfsgate try --rollback" + option +
                                "; to keep the changes, run `cfsgate confirm" + option);
    }
    return make_finding(kTrialPending, subject + " will be rolled back in " + time_left(trial),
                        "To keep the changes, run `cfsgate confirm" + option);
}

Finding judge_own_trial(const responses::Trial& trial) {
    const std::string paths = trial.paths.empty() ? "a trial" : joined(trial.paths);
    if (trial.failure) {
        return make_finding(
            kTrialOverdue, "The rollback of " + paths + " is overdue: " + *trial.failure,
            "It is retried until it succeeds; to keep the changes, run `cfsgate confirm`");
    }
    return make_finding(kTrialPending,
                        "Changes to " + paths + " will be rolled back in " + time_left(trial),
                        "To keep them, run `cfsgate confirm`");
}

void check_shadow(const responses::Shadow& shadow, const std::string& directory, Report& report) {
    if (shadow.failure) {
        report.add(problem("shadow-not-recording", "shadow"),
                   "The shadow is not recording: " + *shadow.failure,
                   "Fix the cause; recording resumes automatically. If the disk was full, pmxcfs "
                   "rejects writes until you restart it");
    }
    if (shadow.is_wal_deleted) report.add(deleted_wal_finding());
    if (shadow.differences > 0) {
        report.add(
            warning("shadow-differs", "shadow"),
            "cfsgate's result differed from pmxcfs's for " + counted(shadow.differences, "change"),
            "The history is not affected; please report the output of "
            "`cfsgate shadow status`. To reset the count afterwards, delete " +
                directory + "/shadow.json while the shadow is stopped");
    }
}

void check_daemon(const responses::Status& status, Report& report) {
    report.conclude({"daemon-unreachable", "internal-error", "status-unreadable"});
    if (status.free_descriptors) report.conclude({"descriptors-low"});
    if (status.internal_errors > 0) {
        report.add(
            problem("internal-error", "daemon"),
            "The daemon continued after " + counted(status.internal_errors, "internal error"),
            "This is a bug; please report it with the exception from the "
            "daemon's log. To clear this: " +
                how_to_restart(status.service));
    }
    if (status.free_descriptors && *status.free_descriptors < kFreeDescriptorsMin) {
        report.add(problem("descriptors-low", "daemon"),
                   "The daemon is running out of file descriptors, so clients and writes can fail",
                   "See what it has open in /proc/" + std::to_string(status.pid) +
                       "/fd, or raise LimitNOFILE= and restart it");
    }
    if (status.probes_age > kProbesAgeSecondsMax) {
        report.add(warning("probes-outdated", "daemon"),
                   "The service was not probed for " + std::to_string(*status.probes_age) +
                       " s, so the metrics and the other nodes can miss faults",
                   "Check the timer that probes it: `systemctl status cfsgate-health.timer "
                   "cfsgate-health.service`");
    }
    // An unreadable field could hide any other problem.
    if (!status.malformed_fields.empty()) {
        report.add(
            problem("status-unreadable", "daemon"),
            "Cannot read these fields of the daemon's status: " + joined(status.malformed_fields),
            "Check that cfsgate and cfsgated are the same version; `cfsgate "
            "status --json` shows the values");
    }
}

Finding judge_stale_mount(const responses::Status& status, const responses::StaleMount& mount) {
    std::string remedy = "Restart the containers and programs that still use it";
    const auto has_its_port = [&](const std::string& address) {
        return address.ends_with(":" + std::to_string(mount.port));
    };
    if (std::ranges::any_of(status.nfs.addresses, has_its_port)) {
        remedy = "Add the loopback address to nfs-listen. To apply that: " +
                 how_to_restart(status.service);
    } else if (status.nfs.has_failed()) {
        remedy = "Make the export available first";
    } else if (mount.point == "/srv/pve" && status.service) {
        remedy = status.nfs.on ? "To mount it again, run: `systemctl restart srv-pve.mount`"
                               : "To unmount it, run: `systemctl disable --now srv-pve.mount`";
    } else if (!mount.point.empty()) {
        remedy =
            "To unmount it, run: `cfsgate mount-nfs --unmount " + shell_quote(mount.point) + "`";
    }
    return make_finding(
        problem("nfs-mount-stale", "exports"),
        (mount.point.empty() ? "A detached NFS mount" : "The mount at " + mount.point) +
            " fails, because the NFS export has left loopback port " + std::to_string(mount.port),
        remedy);
}

void check_front_ends(const responses::Status& status, Report& report) {
    report.conclude({"nfs-mount-stale", "nfs-unavailable", "9p-unavailable"});
    for (const responses::StaleMount& mount : status.nfs.stale_mounts)
        report.add(judge_stale_mount(status, mount));
    if (status.nfs.has_failed()) {
        report.add(kNfsUnavailable, "The NFS export is unavailable: " + status.nfs.error,
                   "The export starts automatically once the port is free; alternatively, "
                   "change nfs-port. To apply that: " +
                       how_to_restart(status.service));
    }
    if (status.p9.has_failed()) {
        report.add(
            kP9Unavailable, "The 9P export is unavailable: " + status.p9.error,
            "Fix the cause or set 9p = off. To apply that: " + how_to_restart(status.service));
    }
    const auto remedy = [&](const std::string& settings) {
        return "It is served automatically once it can be bound; alternatively, change " +
               settings + ". To apply that: " + how_to_restart(status.service);
    };
    for (const std::string& error : status.nfs.listen_errors) {
        report.add(kNfsUnavailable, "The NFS export is unavailable at " + error,
                   remedy("nfs-listen or nfs-port"));
    }
    for (const std::string& error : status.p9.listen_errors) {
        report.add(kP9Unavailable, "The 9P export is unavailable at " + error, remedy("9p-listen"));
    }
    const bool has_watchdog = status.service && !status.shadow;
    if (status.probe || !has_watchdog) report.conclude({"mount-unresponsive"});
    if (status.probe && !status.probe->ok) {
        report.add(problem("mount-unresponsive", "mount"), "The mount is not responding",
                   status.service ? "systemd will restart the daemon"
                                  : "Run `cfsgate abort`, then start the daemon");
    }
}

std::string how_to_renew(const responses::Status& status, const std::string& path) {
    if (path.ends_with("/pveproxy-ssl.pem"))
        return "This is a custom certificate; renew it over ACME or install a new one";
    // A shadow refuses cluster commands.
    return std::string("If it is from another CA, install a new one; otherwise run ") +
           (status.shadow ? "`pvecm updatecerts --force`" : "`cfsgate cluster updatecerts`");
}

void check_ages(const responses::Status& status, std::int64_t now, Report& report) {
    if (status.certificates) report.conclude({"certificate-expiring"});
    for (const auto& certificate :
         status.certificates.value_or(std::vector<responses::Certificate>())) {
        if (certificate.end - now >= kCertificateWarningSeconds) continue;
        const bool is_valid = certificate.end >= now;
        report.add(problem("certificate-expiring", "certificates").as_warning(is_valid),
                   "The certificate " + certificate.path +
                       (is_valid ? " expires at " : " expired at ") + time_text(certificate.end),
                   how_to_renew(status, certificate.path));
    }
    if (!status.backup || now - status.backup->time <= kBackupAgeSecondsMax) {
        report.conclude({"backup-old"});
    } else if (now - status.started > kBackupGraceSeconds) {
        report.add(warning("backup-old", "backup"),
                   "The last successful backup was at " + time_text(status.backup->time),
                   "Find the cause with `journalctl -u cfsgate-backup`, then run: `systemctl "
                   "start cfsgate-backup`");
    }
}

}  // namespace

std::optional<Finding> judge_free_space(const std::string& directory, std::uint64_t free_bytes,
                                        std::uint64_t capacity_bytes) {
    // The store scales its files down on a small disk, which can never have that much free space.
    if (free_bytes >= std::min(kFreeWarning, capacity_bytes / 4)) return {};
    const bool has_reserve = free_bytes >= std::min(kFreeProblem, capacity_bytes / 16);
    return make_finding(
        problem("disk-low", "disk").as_warning(has_reserve),
        "Only " + std::to_string(free_bytes / kMebibyte) + " MiB free in " + directory,
        "Free up space before writes start to fail");
}

Finding deleted_wal_finding() {
    return make_finding(
        warning("pmxcfs-wal-deleted", "shadow"),
        "pmxcfs writes to a deleted WAL, and loses its latest changes if it crashes",
        "To fix this, run: `systemctl restart pve-cluster`");
}

void check_node(const responses::Status& status, Report& report) {
    check_store(status, report);
    check_notices(status, report);
    check_config_db(status, report);
    if (status.history) check_history(*status.history, report);
    if (status.audit_log) check_audit_log(*status.audit_log, report);
    for (const responses::Trial& trial : status.other_trials)
        report.add(judge_other_trial(trial), trial.node);
    if (status.trial) report.add(judge_own_trial(*status.trial));
    // An expired trial has no failure until its rollback has been tried.
    if (!status.trial || status.trial->seconds_left > 0) report.conclude({"trial-overdue"});
    report.conclude({"shadow-not-recording"});
    if (status.shadow) check_shadow(*status.shadow, status.store.directory, report);
    check_daemon(status, report);
    check_front_ends(status, report);
    if (status.time) check_ages(status, static_cast<std::int64_t>(*status.time), report);
    const responses::Store& store = status.store;
    if (!store.free_bytes || !store.capacity_bytes) return;
    report.conclude({"disk-low"});
    if (auto low = judge_free_space(store.directory, *store.free_bytes, *store.capacity_bytes))
        report.add(std::move(*low));
}

}  // namespace cfsgate::health
