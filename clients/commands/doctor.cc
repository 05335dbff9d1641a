// SPDX-License-Identifier: Apache-2.0
// Looks at this node and prints a line for each check; doctor_checks.h judges.
#include <sys/stat.h>
#include <sys/timex.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <ctime>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/cluster/plans/repair_configuration.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/repair_configuration.h"
#include "clients/commands/command_table.h"
#include "clients/diagnosis/audit_check.h"
#include "clients/diagnosis/doctor_checks.h"
#include "clients/diagnosis/hidden_files.h"
#include "clients/diagnosis/host_findings.h"
#include "clients/diagnosis/next_start.h"
#include "clients/diagnosis/probes.h"
#include "clients/host/corosync_settings.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "clients/nfs/port_conflict.h"
#include "clients/terminal/output.h"
#include "gateway/health/host_record.h"
#include "store/base/base64.h"
#include "store/base/display.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr std::size_t kFingerprintDigits = 16;
constexpr std::size_t kKeyBytesMax = 4096;

Result<KeyFile> read_key(const std::string& path) {
    struct stat found{};
    if (::stat(path.c_str(), &found) != 0) return fail_posix(errno, path);
    const std::string key = CFSGATE_TRY(read_small_file(path, kKeyBytesMax));
    return KeyFile{found.st_mode & 07777, found.st_uid, key.size(),
                   to_hex(Sha256::of(key)).substr(0, kFingerprintDigits)};
}

bool is_synchronised() {
    timex state{};
    return ::adjtimex(&state) >= 0 && (state.status & STA_UNSYNC) == 0;
}

class Doctor {
public:
    explicit Doctor(const Arguments& arguments)
        : arguments_(arguments), corosync_conf_(arguments.text(kCorosyncConf)) {}

    std::vector<Diagnosis> run() {
        look_at_daemon();
        found_.push_back(check_space(arguments_.state, store::disk_space(arguments_.state)));
        look_under_mounts();
        if (status_ && status_->audit_log)
            found_.push_back(read_back_audit_log(*status_->audit_log));
        if (status_ && status_->ipc) look_at_pve_cluster();
        if (is_in_cluster()) {
            found_.push_back(check_node_name(name_, resolve(name_)));
            look_at_corosync();
            found_.push_back(check_clock(clock()));
            if (cluster() != nullptr && !cluster()->is_removed()) look_at_ssh(*cluster());
        } else {
            found_.push_back(
                {Level::Ok, "cluster", "standalone node; cluster checks do not apply"});
        }
        add_findings();
        return std::move(found_);
    }

private:
    void add(const std::vector<Diagnosis>& findings) {
        found_.insert(found_.end(), findings.begin(), findings.end());
    }

    /// Null in local mode, or if no daemon answers.
    const responses::Cluster* cluster() const {
        return status_ && status_->cluster ? &*status_->cluster : nullptr;
    }

    void look_under_mounts() {
        const bool is_mounted = status_ && !status_->mount.point.empty();
        add(check_hidden_files(is_mounted ? status_->mount.point : arguments_.mount,
                               status_ ? status_->p9.socket : ""));
    }

    void look_at_pve_cluster() {
        constexpr std::chrono::seconds kTimeout{5};
        const auto shown = read_program(
            {"dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", "pve-cluster"},
            kTimeout);
        constexpr std::string_view kInstalled = "installed ";
        if (!shown || !shown->output.starts_with(kInstalled)) return;
        const std::string version = shown->output.substr(kInstalled.size());
        const auto compared = read_program(
            {"dpkg", "--compare-versions", version, "gt", kImplementedPveCluster}, kTimeout);
        found_.push_back(
            compared ? check_pve_cluster(version, compared->code == 0)
                     : Diagnosis{Level::NotChecked, "pve-cluster", compared.error().detail});
    }

    void add_findings() {
        if (!status_) {
            health::Report report(name_);
            check_operation_logs(arguments_.state, report);
            for (const health::Finding& finding : report.take())
                found_.push_back(to_diagnosis(finding.check, finding));
            return;
        }
        const bool is_on_host = is_on_host_of(arguments_.control, *status_);
        // find_own_problems() reports a start check that has failed.
        const auto start =
            is_on_host ? check_next_start(arguments_.control, *status_, true) : std::nullopt;
        if (start && start->empty())
            found_.push_back({Level::Ok, kServiceCheck, "the next start passes its checks"});
        if (is_on_host && !start && status_->service)
            found_.push_back({Level::NotChecked, kServiceCheck, "the start check did not finish"});
        found_.push_back(is_on_host
                             ? Diagnosis{Level::Ok, kServiceCheck, "all probes have passed"}
                             : Diagnosis{Level::NotChecked, kServiceCheck,
                                         "cannot probe it from another container or a sandbox"});
        health::Findings findings = find_own_problems(arguments_.control, *status_);
        if (std::ranges::count(findings, kServiceCheck, &health::Finding::check) > 0)
            std::erase_if(found_, [](const Diagnosis& one) { return one.check == kServiceCheck; });
        // These it has just checked itself, by the same rules.
        std::erase_if(findings, [&](const health::Finding& finding) {
            return std::ranges::count(found_, finding.id, &Diagnosis::id) > 0;
        });
        const auto checks = list_daemon_checks(*status_, findings);
        found_.insert(found_.begin() + 1, checks.begin(), checks.end());
    }

    void look_at_daemon() {
        StatusAnswer answer = ask_status(arguments_);
        if (!answer.status) {
            found_.push_back(
                {Level::Problem, "daemon",
                 answer.error.text + (answer.error.name == kSilent
                                          ? ""
                                          : ". If its start has failed, this shows why: "
                                            "journalctl -e -u cfsgated -u pve-cluster"),
                 "daemon-unreachable"});
            return;
        }
        status_ = std::move(answer.status);
        if (!status_->node.empty()) name_ = status_->node;
        found_.push_back({Level::Ok, "daemon",
                          "running, version " + status_->version + ", mode " +
                              std::string(identifier(status_->mode))});
        if (auto conflict = check_nfs_port(inspect_nfs_port(*status_))) found_.push_back(*conflict);
        const auto conf = ask(arguments_.control, requests::Get{"corosync.conf"}, kAnswerTimeout);
        if (conf.error.name == "NotFound" && cluster() != nullptr) conf_in_tree_ = "";
        if (!conf.response) return;
        if (auto text = decode_base64(conf.decoded().data)) {
            conf_in_tree_ = std::move(*text);
        }
    }

    bool is_in_cluster() const {
        if (conf_in_tree_ || cluster() != nullptr) return true;
        // The corosync package installs a sample file on hosts that belong to no cluster.
        const auto text = read_small_file(corosync_conf_, limits::kFileBytesMax);
        return text ? !is_example(*text) : ::access(corosync_conf_.c_str(), F_OK) == 0;
    }

    void look_at_corosync() {
        const bool listens = is_corosync_running();
        found_.push_back(check_corosync(listens, cluster() != nullptr && !cluster()->stays_out()
                                                     ? cluster()->configuration.state
                                                     : responses::GroupState::Unknown));
        const std::string& path = corosync_conf_;
        const auto text = read_small_file(path, limits::kFileBytesMax);
        if (!text) {
            found_.push_back({Level::Problem, "corosync.conf",
                              text.error().detail + "; restart the daemon to recreate it",
                              "corosync-conf-invalid"});
            return;
        }
        const auto faults = faults_of(*text);
        const auto tree_faults = faults.empty() && conf_in_tree_ ? faults_of(*conf_in_tree_)
                                                                 : std::vector<std::string>();
        if (status_ && !conf_in_tree_) {
            found_.push_back({Level::NotChecked, "corosync.conf",
                              "cannot compare " + path + ": the daemon has no corosync.conf in " +
                                  arguments_.mount});
        } else if (!status_ || !status_->shadow) {  // pmxcfs has other rules for the copies
            found_.push_back(check_conf_copies(
                path, *text, conf_in_tree_, tree_faults.empty() ? "" : tree_faults.front(),
                status_ ? status_->service : std::nullopt, cluster()));
        }
        if (!listens) {
            for (const std::string& fault : faults)
                found_.push_back(
                    {Level::Problem, "start of corosync", fault, "corosync-conf-invalid"});
        }
        const auto parsed = parse_corosync_conf(*text);
        if (!parsed) {
            found_.push_back({Level::Problem, "corosync.conf", path + " " + parsed.error().detail,
                              "corosync-conf-invalid"});
            return;
        }
        look_at_settings(corosync_settings(*parsed));
        add(check_conf_text(*text));
        const auto members = members_of(*parsed);
        if (const ListedNode* const self = find_member(members, name_)) {
            std::vector<OwnLink> links;
            for (const auto& [number, address] : self->addresses) {
                links.push_back({number, address, resolve(address)});
            }
            found_.push_back(check_links(name_, links, interface_addresses()));
        }
    }

    std::vector<std::string> faults_of(const std::string& text) const {
        return faults_at_start(name_, interface_addresses(), text, resolve);
    }

    void look_at_settings(const CorosyncSettings& settings) {
        found_.push_back(check_node_list(name_, settings));
        found_.push_back(check_key(settings, read_key(settings.key_file)));
        found_.push_back(check_timeouts(settings));
    }

    void look_at_ssh(const responses::Cluster& members) {
        const auto conf = parse_corosync_conf(conf_in_tree_.value_or(""));
        auto others = conf ? members_of(*conf) : std::vector<ListedNode>();
        std::erase_if(others, [&](const ListedNode& other) {
            const responses::Node* const node = members.find_node(other.id);
            return other.id == members.node_id || node == nullptr || !node->online;
        });
        // Proxmox VE needs SSH for migration. Elsewhere only some cluster commands do.
        const bool is_optional = !shares_authorized_keys();
        bool works = !others.empty();
        for (const MemberSshCheck& check : check_member_ssh(load_member_ssh(arguments_), others)) {
            health::Findings failures;
            if (!check.error.empty()) {
                works = false;
                health::Finding& failure = failures.emplace_back(
                    health::problem("ssh-failed", "SSH to " + check.node + " fails: " + check.error,
                                    "To fix it, " + check.next_step));
                if (is_optional) failure.severity = responses::Severity::Warning;
                found_.push_back(to_diagnosis("SSH", failure));
                failure.summary += " (checked " + time_text(std::time(nullptr)) + ")";
                health::set_remedy(failure, failure.remedy + ". To check again: `cfsgate doctor`");
            }
            const Status saved =
                health::record_findings(arguments_.control, "ssh-" + check.node, failures,
                                        std::to_string(members.config_version));
            if (saved) continue;
            found_.push_back(
                {Level::Warning, "SSH",
                 "cannot save the result for 'cfsgate status': " + saved.error().detail,
                 "ssh-result-unsaved"});
        }
        if (works) found_.push_back({Level::Ok, "SSH", "root can log in to all online members"});
    }

    /// A change carries the time of the node that made it: the only trace of others' clocks here.
    ClockState clock() const {
        ClockState clock;
        clock.synchronised = is_synchronised();
        std::vector<std::string> directories{"", "nodes", "priv/lock"};
        if (cluster() != nullptr) {
            for (const auto& node : cluster()->nodes) directories.push_back("nodes/" + node.name);
        }
        if (status_) {
            for (const std::string& directory : directories) add_times(directory, clock);
        }
        clock.now = static_cast<std::uint32_t>(std::time(nullptr));
        return clock;
    }

    void add_times(const std::string& directory, ClockState& clock) const {
        const auto answer = ask(arguments_.control, requests::Ls{directory}, kAnswerTimeout);
        for (const responses::ListedName& entry : answer.decoded().entries) {
            if (entry.mtime <= clock.newest) continue;
            clock.newest = entry.mtime;
            clock.newest_in = (directory.empty() ? "" : directory + "/") + entry.name;
        }
    }

    const Arguments& arguments_;
    const std::string corosync_conf_;
    std::optional<responses::Status> status_;  // empty: no daemon answers
    std::string name_ = host_name();
    std::optional<std::string> conf_in_tree_;
    std::vector<Diagnosis> found_;
};

std::ptrdiff_t count(const std::vector<Diagnosis>& findings, Level level) {
    return std::count_if(findings.begin(), findings.end(),
                         [level](const Diagnosis& finding) { return finding.level == level; });
}

void print_findings(const std::vector<Diagnosis>& findings) {
    json list = json::array();
    for (const Diagnosis& finding : findings) {
        list.push_back({{"level", to_string(finding.level)},
                        {"check", finding.check},
                        {"id", finding.id.empty() ? json() : json(finding.id)},
                        {"text", finding.text}});
    }
    const json answer = {{"ok", true},
                         {"problems", count(findings, Level::Problem)},
                         {"warnings", count(findings, Level::Warning)},
                         {"findings", std::move(list)}};
    clients::print_json(answer);
}

constexpr Option kMend{.name = "fix",
                       .help = "repair a corosync.conf that prevents corosync from starting",
                       .alias = "mend"};

int run_doctor(const Arguments& arguments) {
    if (arguments.has(kMend)) return mend_configuration(arguments);
    const std::vector<Diagnosis> findings = Doctor(arguments).run();
    if (arguments.json) {
        print_findings(findings);
    } else {
        for (const Diagnosis& finding : findings) {
            std::printf("%-11s  %s: %s\n", to_string(finding.level), finding.check.c_str(),
                        printable(finding.text).c_str());
        }
    }
    return count(findings, Level::Problem) == 0 ? kOk : kFailed;
}

}  // namespace

const DeclaredCommand kDoctorCommand({
    .name = "doctor",
    .summary = "Diagnose problems with the daemon and corosync",
    .description =
        "Reports the findings of cfsgate status. Also checks the next start, free disk space, "
        "files hidden under a "
        "mount and, on a cluster member, "
        "name resolution, "
        "corosync.conf, the authkey, the clock and SSH to the other "
        "members. Exits with 1 if it finds a problem. "
        "With --fix, it selects the newest corosync.conf with which corosync can start, starts "
        "corosync and distributes that file to all members.",
    .examples = {"cfsgate doctor", "cfsgate doctor --fix --dry-run"},
    .options = change_options({kMend}),
    .run = run_doctor,
    .listed = {Section::Status, 2},
    .use = {.reach = Reach::Daemon, .in_shadow = InShadow::Allowed, .gives_up = true},
    .use_with = {{kMend, {Reach::Host, InShadow::Refused}}},
});

}  // namespace cfsgate::clients
