// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/checks.h"

#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {

std::string way_to_start(const ClusterState& state) {
    const std::string& unit = state.local.unit;
    if (unit.empty()) return "systemctl enable --now cfsgated";
    const std::string start = "systemctl start " + unit;
    if (unit == "cfsgated") return start;
    // Starting cfsgated would stop pmxcfs, and leave it an outdated config.db.
    return start + "; if that unit runs pmxcfs, install cfsgate-pmxcfs first";
}

std::vector<Problem> problems_of_unit(const ClusterState& state) {
    if (!state.local.unit.empty()) return {};
    if (!state.local.unit_error.empty())
        return {{"", state.local.unit_error, "check that systemd responds: systemctl status"}};
    return {{"", "cannot restart the daemon: it has no active or enabled systemd unit",
             way_to_start(state)}};
}

std::vector<Problem> problems_of_host(const ClusterState& state, const Links& links) {
    std::vector<Problem> problems;
    if (!state.local.has_corosync) {
        problems.push_back({"", "corosync is not installed", "apt install corosync"});
    }
    append(problems, problems_of_unit(state));
    if (state.local.addresses.empty()) {
        problems.push_back({"",
                            "the host name " + state.local.name +
                                " does not resolve to an address that other nodes can reach",
                            "map it to this host's network address in /etc/hosts"});
    }
    for (const auto& [number, link] : links) {
        if (contains(state.own_facts().interfaces, link.address)) continue;
        problems.push_back(
            {"address",
             "link " + std::to_string(number) + ": no interface of this host has " + link.address,
             "give --link" + std::to_string(number) +
                 " an address that 'ip -brief address' shows"});
    }
    return problems;
}

std::vector<Problem> problems_of_change(const ClusterState& state) {
    if (!state.has_daemon()) return {{"", "the daemon does not respond", way_to_start(state)}};
    if (!state.member || !state.configuration) {
        return {
            {"", "this node is not in a cluster", "create one with 'cfsgate cluster create NAME'"}};
    }
    if (!state.in_sync) {
        return {{"", "this node has no quorum or is not in sync yet",
                 "see 'cfsgate status'; if the missing nodes are powered off and will stay off: "
                 "cfsgate cluster force-quorum"}};
    }
    return {};
}

std::vector<Problem> problems_of_services(const ClusterState& state, const std::string& node) {
    const std::optional<HaState>& ha = state.node(node).ha;
    if (!ha || ha->services.empty()) return {};
    return {{"ha",
             node + " runs HA services, which other nodes would start a second time: " +
                 joined(ha->services),
             "migrate them to another node, or run 'ha-manager remove SERVICE'"}};
}

Plan refusal(std::string text, std::string cure) {
    Plan plan;
    plan.problems.push_back({"", std::move(text), std::move(cure)});
    return plan;
}

}  // namespace cfsgate::clients
