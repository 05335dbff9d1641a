// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/ssh_findings.h"

#include <cstdint>
#include <ctime>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/cluster/node/tree_files.h"
#include "gateway/health/host_record.h"
#include "store/base/display.h"

namespace cfsgate::clients {

health::Findings check_ssh_logins(const Arguments& arguments, const responses::Cluster& members) {
    const auto text = TreeFiles(arguments.control).read("corosync.conf");
    if (!text) return {health::not_checked("SSH", text.error().detail)};
    const auto conf = parse_corosync_conf(*text);
    health::Findings found;
    auto others = conf ? members_of(*conf) : std::vector<ListedNode>();
    std::erase_if(others, [&](const ListedNode& other) {
        const responses::Node* const node = members.find_node(other.id);
        return other.id == members.node_id || node == nullptr || !node->online;
    });
    // Proxmox VE needs SSH for migration. Elsewhere only some cluster commands do.
    const bool is_optional = !shares_authorized_keys();
    bool works = !others.empty();
    for (const MemberSshCheck& check : check_member_ssh(load_member_ssh(arguments), others)) {
        health::Findings failures;
        if (!check.error.empty()) {
            works = false;
            failures.push_back(make_finding(
                health::problem("ssh-failed", "SSH").as_warning(is_optional),
                "SSH to " + check.node + " fails: " + check.error + " (checked " +
                    time_text(std::time(nullptr)) + ")",
                "To fix it, " + check.next_step + ". To check again: `cfsgate doctor`"));
        }
        append(found, failures);
        const Status saved =
            health::record_findings(arguments.control, "ssh-" + check.node, failures,
                                    std::to_string(members.config_version));
        if (saved) continue;
        found.push_back(make_finding(
            health::warning("ssh-result-unsaved", "SSH"),
            "cannot save the result for 'cfsgate status': " + saved.error().detail, ""));
    }
    if (works) found.push_back(health::passed("SSH", "root can log in to all online members"));
    return found;
}

void check_recorded_ssh_logins(const std::string& control, const responses::Status& status,
                               health::Report& report) {
    constexpr std::int64_t kAgeSecondsMax = 86'400;
    bool has_verdict = health::is_standalone(status) || !status.nodes().empty();
    for (const responses::Node& node : status.nodes()) {
        const responses::FindingRecord last = health::read_record(control, "ssh-" + node.name);
        const bool is_current = node.online &&
                                last.context == std::to_string(status.cluster->config_version) &&
                                health::seconds_since_boot() - last.time <= kAgeSecondsMax;
        if (is_current || last.context.empty()) report.add(last.findings);
        const bool has_passed = !last.context.empty() && last.findings.empty();
        const bool is_subject = node.id != status.cluster->node_id && !node.may_be_off;
        if (is_subject && !is_current && !has_passed) has_verdict = false;
    }
    if (has_verdict) report.conclude({"ssh-failed"});
}

}  // namespace cfsgate::clients
