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
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/preflight.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/cluster/plans/repair_configuration.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/diagnosis/doctor_checks.h"
#include "clients/diagnosis/host_findings.h"
#include "clients/diagnosis/ssh_findings.h"
#include "clients/diagnosis/unreachable.h"
#include "clients/host/corosync_settings.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/output.h"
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

constexpr health::Kind kConfInvalid = health::problem("corosync-conf-invalid", "corosync.conf");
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

    health::Findings run() {
        look_at_daemon();
        add(check_space(arguments_.state, store::disk_space(arguments_.state)));
        look_under_mounts();
        if (status_ && status_->audit_log) add(read_back_audit_log(*status_->audit_log));
        if (status_ && status_->ipc) look_at_pve_cluster();
        append(found_, check_proxmox_features());
        if (status_) look_at_tls_keys();
        if (status_ && status_->service) add(check_mail(arguments_.config));
        if (is_in_cluster()) {
            add(check_node_name(name_, resolve(name_)));
            look_at_corosync();
            add(check_clock(clock()));
            if (cluster() != nullptr && !cluster()->is_removed())
                append(found_, check_ssh_logins(arguments_, *cluster()));
        } else {
            add(health::passed("cluster", "standalone node; cluster checks do not apply"));
        }
        add_findings();
        return std::move(found_);
    }

private:
    void add(health::Finding finding) { found_.push_back(std::move(finding)); }

    /// Null in local mode, or if no daemon answers.
    const responses::Cluster* cluster() const {
        return status_ && status_->cluster ? &*status_->cluster : nullptr;
    }

    void look_under_mounts() {
        append(found_, check_hidden_files(status_ ? status_->mount.point : arguments_.mount,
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
        add(compared ? check_pve_cluster(version, compared->code == 0)
                     : health::not_checked("pve-cluster", compared.error().detail));
    }

    void add_findings() {
        if (!status_) {
            health::Report report(name_);
            check_operation_logs(arguments_.state, report);
            append(found_, report.take());
            return;
        }
        health::Findings findings =
            find_own_problems(arguments_.control, *status_, Inquirer::Doctor);
        for (const health::Finding& line : findings) {
            if (line.id.empty()) add(line);
        }
        // Those lines, and what it has just checked itself by the same rules.
        std::erase_if(findings, [&](const health::Finding& finding) {
            return std::ranges::count(found_, finding.id, &health::Finding::id) > 0;
        });
        const auto checks = list_daemon_checks(*status_, findings);
        found_.insert(found_.begin() + 1, checks.begin(), checks.end());
    }

    void look_at_daemon() {
        StatusAnswer answer = ask_status(arguments_);
        if (!answer.status) {
            return add(
                diagnose_unreachable(arguments_.control, answer.error,
                                     "If its start has failed, this shows why: `journalctl -e -u "
                                     "cfsgated -u pve-cluster`"));
        }
        status_ = std::move(answer.status);
        if (!status_->node.empty()) name_ = status_->node;
        add(health::passed("daemon", "running, version " + status_->version + ", mode " +
                                         std::string(identifier(status_->mode))));
        if (auto conflict = check_nfs_port(*status_)) add(*conflict);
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
        add(check_corosync(listens, cluster() != nullptr && !cluster()->stays_out()
                                        ? cluster()->configuration.state
                                        : responses::GroupState::Unknown));
        const std::string& path = corosync_conf_;
        const auto text = read_small_file(path, limits::kFileBytesMax);
        if (!text)
            return add(make_finding(kConfInvalid, text.error().detail,
                                    "Restart the daemon to recreate it"));
        const auto faults = faults_of(*text);
        const auto tree_faults = faults.empty() && conf_in_tree_ ? faults_of(*conf_in_tree_)
                                                                 : std::vector<std::string>();
        if (status_ && !conf_in_tree_) {
            add(health::not_checked("corosync.conf", "cannot compare " + path +
                                                         ": the daemon has no corosync.conf in " +
                                                         arguments_.mount));
        } else if (!status_ || !status_->shadow) {  // pmxcfs has other rules for the copies
            add(check_conf_copies(path, *text, conf_in_tree_,
                                  tree_faults.empty() ? "" : tree_faults.front(),
                                  status_ ? status_->service : std::nullopt, cluster()));
        }
        if (!listens) {
            for (const std::string& fault : faults)
                found_.emplace_back(make_finding(kConfInvalid, fault, "")).check =
                    "start of corosync";
        }
        const auto parsed = parse_corosync_conf(*text);
        if (!parsed) return add(make_finding(kConfInvalid, path + " " + parsed.error().detail, ""));
        const CorosyncSettings settings = corosync_settings(*parsed);
        add(check_node_list(name_, settings));
        add(check_key(settings, read_key(settings.key_file)));
        add(check_timeouts(settings));
        append(found_, check_conf_text(*text));
        const auto members = members_of(*parsed);
        if (const ListedNode* const self = find_member(members, name_)) {
            std::vector<OwnLink> links;
            for (const auto& [number, address] : self->addresses) {
                links.push_back({number, address, resolve(address)});
            }
            add(check_links(name_, links, interface_addresses()));
        }
    }

    std::vector<std::string> faults_of(const std::string& text) const {
        return faults_at_start(name_, interface_addresses(), text, resolve);
    }

    void look_at_tls_keys() {
        const TreeFiles tree(arguments_.control);
        for (const char* const name : {"/pve-ssl", "/pveproxy-ssl"}) {
            const std::string stem = "nodes/" + name_ + name;
            const auto certificate = tree.read(stem + ".pem");
            if (certificate && certificate->empty()) continue;
            add(check_tls_key(stem, certificate, tree.read(stem + ".key")));
        }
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
    health::Findings found_;
};

void print_findings(const health::Findings& findings, std::ptrdiff_t problems) {
    json list = json::array();
    for (const health::Finding& finding : findings) {
        list.push_back({{"level", std::string(identifier(finding.severity))},
                        {"check", finding.check},
                        {"id", finding.id.empty() ? json() : json(finding.id)},
                        {"text", finding.text()},
                        {"commands", finding.commands}});
    }
    const auto warnings =
        std::ranges::count(findings, responses::Severity::Warning, &health::Finding::severity);
    print_json({{"ok", true}, {"problems", problems}, {"warnings", warnings}, {"findings", list}});
}

constexpr Option kMend{.name = "fix",
                       .help = "repair a corosync.conf that prevents corosync from starting",
                       .alias = "mend"};

constexpr Option kCompatibility{
    .name = "compatibility", .help = "only compare the installed Proxmox VE's needs with cfsgate"};

int run_doctor(const Arguments& arguments) {
    if (arguments.has(kMend) && arguments.has(kCompatibility))
        return report({kUsage, "doctor: --fix cannot be combined with --compatibility"});
    if (arguments.has(kMend)) return run_on_this_host(run_doctor_fix, arguments);
    const health::Findings findings =
        arguments.has(kCompatibility) ? check_proxmox_features() : Doctor(arguments).run();
    const auto problems = std::ranges::count_if(findings, &health::Finding::is_problem);
    if (arguments.json) {
        print_findings(findings, problems);
    } else {
        for (const health::Finding& finding : findings) {
            std::printf("%-11s  %s: %s\n", std::string(identifier(finding.severity)).c_str(),
                        finding.check.c_str(), printable(finding.text()).c_str());
        }
    }
    return problems == 0 ? kOk : kFailed;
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
    .options = change_options({kMend, kCompatibility}),
    .run = run_doctor,
    .listed = {Section::Status, 2},
    .use = {.reach = Reach::Daemon, .in_shadow = InShadow::Allowed, .gives_up = true},
    .use_with = {{kMend, {Reach::Host, InShadow::Refused}}},
});

}  // namespace cfsgate::clients
