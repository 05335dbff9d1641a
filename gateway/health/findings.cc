// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/findings.h"

#include <algorithm>
#include <utility>

#include "gateway/health/areas.h"

namespace cfsgate::health {

Finding make_finding(const Kind& kind, std::string summary, std::string_view remedy) {
    Finding finding{kind.id, kind.severity, std::move(summary), {}};
    finding.check = kind.check;
    bool is_command = false;
    bool is_quoted = false;  // a path in a command can contain a backquote
    char previous = 0;
    for (const char letter : remedy) {
        if (is_command && letter == '\'' && (is_quoted || previous != '\\')) is_quoted = !is_quoted;
        previous = letter;
        if (letter != '`' || is_quoted) {
            finding.remedy += letter;
            if (is_command) finding.commands.back() += letter;
        } else if (!std::exchange(is_command, !is_command)) {
            finding.commands.emplace_back();
        }
    }
    return finding;
}

void Report::add(Finding finding, const std::string& node) {
    finding.node = node.empty() ? reporter_ : node;
    finding.reporter = reporter_;
    findings_.push_back(std::move(finding));
}

void Report::conclude(std::initializer_list<std::string_view> ids, const std::string& node) {
    for (const std::string_view id : ids) concluded_.emplace(id, node.empty() ? reporter_ : node);
}

bool Report::has_verdict(const std::string& id, const std::string& node) const {
    const std::string& subject = node.empty() ? reporter_ : node;
    const bool has_left = subject != reporter_ && members_ && !members_->contains(subject);
    return has_left || concluded_.contains({id, subject});
}

std::string how_to_restart(const std::optional<std::string>& service) {
    return service ? "`systemctl restart " + *service + "`" : "restart the daemon";
}

namespace {

/// A member through which a removed node can join again.
std::string join_target(const responses::Status& status) {
    for (const responses::Node& node : status.cluster->nodes) {
        if (node.id != status.cluster->node_id && node.name != status.node) return node.name;
    }
    return "HOST";
}

/// corosync also finds its node by address, so it keeps running with a wrong name.
void check_own_name(const responses::Status& status, Report& report) {
    const responses::Node* const self = status.cluster->find_node(status.cluster->node_id);
    if (self == nullptr || self->name.empty() || !status.cluster->corosync_conf) return;
    report.conclude({"node-misnamed"});
    if (self->name == status.node) return;
    report.add(problem("node-misnamed", "node list"),
               "corosync.conf lists " + status.node + " under the name " + self->name,
               "If the host name was changed by mistake, change it back. Otherwise run: "
               "`cfsgate cluster rename-node " +
                   self->name + " " + status.node + "`");
}

void check_corosync_responds(const responses::Cluster& cluster, Report& report) {
    constexpr std::uint64_t kCorosyncWaitMsMax = 10'000;
    if (is_connected(cluster)) report.conclude({"corosync-unresponsive"});
    if (cluster.corosync_wait_ms <= kCorosyncWaitMsMax) return;
    report.add(problem("corosync-unresponsive", "corosync"),
               "corosync has not responded for " + std::to_string(cluster.corosync_wait_ms / 1000) +
                   " s, so saves fail, and this node's files, members and quorum may be outdated",
               "If other nodes report this too, stop corosync on the node that has just started "
               "with an outdated corosync.conf. Otherwise restart it here: `systemctl kill -s KILL "
               "corosync; systemctl restart corosync`");
}

/// A node that has left its cluster no longer has the subjects of these checks.
void conclude_cluster_checks(Report& report) {
    report.set_members({});
    report.conclude({"not-a-member", "node-misnamed", "corosync-unresponsive"});
    report.conclude({"no-quorum", "quorum-forced", "no-majority"});
    report.conclude({"not-in-sync", "newer-protocol", "replica-differed"});
    report.conclude({"stays-out", "unmerged-changes", "guest-running-twice"});
    report.conclude({"link-down", "qdevice-stopped", "qdevice-not-voting", "reload-rejected",
                     "reload-missing", "corosync-conf-lost", "corosync-conf-unreadable",
                     "corosync-conf-foreign", "corosync-conf-differs"});
}

Report run_checks(const responses::Status& status) {
    Report report(status.node);
    check_node(status, report);

    if (is_standalone(status)) conclude_cluster_checks(report);
    if (status.cluster && status.cluster->corosync_conf) report.conclude({"not-a-member"});
    if (status.cluster && status.cluster->is_removed()) {
        // It has no quorum and misses the others, but must not be told to force quorum.
        report.add(problem("not-a-member", "membership"),
                   status.node +
                       " is not in the node list: it was removed from the "
                       "cluster, or its host name has changed",
                   "If the host name was changed by mistake, change it back. Otherwise, to "
                   "use it standalone: `cfsgate cluster clean --allow unreachable-cluster`; "
                   "to rejoin after that: `cfsgate cluster join " +
                       join_target(status) + "`");
    } else if (status.cluster) {
        check_corosync_responds(*status.cluster, report);
        check_own_name(status, report);
        check_membership(*status.cluster, report);
        check_corosync(status, report);
    }
    check_divergence(status, report);
    return report;
}

}  // namespace

Report assess(const responses::Status& status) {
    Report report = run_checks(status);
    if (status.malformed_fields.empty()) return report;
    // An unreadable field has its default value, with which any check can seem to pass.
    Report without_verdicts(status.node);
    for (const Finding& finding : report.findings()) without_verdicts.add(finding, finding.node);
    return without_verdicts;
}

Findings find_problems(const responses::Status& status) { return assess(status).take(); }

Findings with_others(const responses::Status& status, Findings own) {
    for (const Finding& other : status.findings) {
        const bool is_known = std::ranges::any_of(own, [&](const Finding& one) {
            return one.reporter == status.node && one.id == other.id && one.node == other.node;
        });
        if (other.reporter != status.node && !is_known) own.push_back(other);
    }
    return own;
}

}  // namespace cfsgate::health
