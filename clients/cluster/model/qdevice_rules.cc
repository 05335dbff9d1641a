// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/qdevice_rules.h"

#include "clients/cluster/formats/configuration.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::clients {
namespace {

const ConfSection& qdevice_section(const ConfSection& configuration) {
    return configuration.section("quorum").section("device");
}

/// `condition`: when the QDevice can be set up again.
std::string qdevice_procedure(const ConfSection& device, ClusterTool tool,
                              const std::string& condition) {
    const bool is_pvecm = tool == ClusterTool::Pvecm;
    const std::string delete_node = is_pvecm ? "pvecm delnode" : "cfsgate cluster remove";
    const std::string qdevice = is_pvecm ? "pvecm qdevice " : "cfsgate cluster qdevice-";
    // Without the QDevice's vote, a lost node on the node list can cost the others their quorum.
    return "on a member, remove any permanently lost node (" + delete_node +
           " NODE) and then the QDevice (" + qdevice + "remove); repeat this command; if " +
           condition + ", set the QDevice up again (" + qdevice + "setup " +
           device.section("net").value("host", "ADDRESS") + ")";
}

}  // namespace

bool has_qdevice(const std::string& configuration) {
    const auto parsed = parse_corosync_conf(configuration);
    return parsed && !qdevice_section(*parsed).name.empty();
}

bool has_lms_qdevice(const std::string& configuration) {
    const auto parsed = parse_corosync_conf(configuration);
    return parsed && qdevice_section(*parsed).section("net").value("algorithm") == "lms";
}

std::vector<Problem> problems_of_qdevice_membership(const std::string& configuration,
                                                    const std::string& operation,
                                                    ClusterTool tool) {
    const auto parsed = parse_corosync_conf(configuration);
    if (!parsed || qdevice_section(*parsed).name.empty()) return {};
    return {{"",
             "cannot " + operation + " while the cluster has a QDevice: nodes would lose its " +
                 "vote, and possibly quorum",
             qdevice_procedure(qdevice_section(*parsed), tool, "the node count is then even")}};
}

std::vector<Problem> problems_of_qdevice_votes(const std::string& before,
                                               const std::string& after) {
    const auto current = parse_corosync_conf(before);
    const auto next = parse_corosync_conf(after);
    if (!current || !next) return {};
    const ConfSection& device = qdevice_section(*next);
    if (device.name.empty() || device.section("net").value("algorithm") == "lms") return {};
    const auto listed = members_of(*current);
    for (const ListedNode& member : members_of(*next)) {
        const ListedNode* const old = find_member(listed, member.name);
        if (member.votes == 1 || (old != nullptr && old->votes == member.votes)) continue;
        return {{"",
                 "cannot give " + member.name + " " + std::to_string(member.votes) +
                     " votes while the cluster has a QDevice: corosync-qdevice exits unless " +
                     "every node has exactly one vote",
                 qdevice_procedure(device, ClusterTool::Cfsgate, "every node has one vote later")}};
    }
    return {};
}

}  // namespace cfsgate::clients
