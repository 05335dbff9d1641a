// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rotate_ca.h"

#include <string>
#include <vector>

#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {

Plan plan_rotate_ca(const ClusterState& state, const NodeNames& names) {
    constexpr int kCaKeyBits = 4096;
    Plan plan;
    plan.done = "the cluster has a new CA, and each online node has a certificate from it";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    plan.steps = {committed(MakeTreeKey{tree_keys::kAuthorityKey, kCaKeyBits}),
                  committed(SignAuthority{}), committed(SignNode{names}),
                  committed(ReloadProxmoxApi{})};
    for (const Target& other : state.others_online()) {
        plan.steps.push_back(committed({other, UpdateCertificates{.force = true}}));
        // pvecm and earlier versions do not reload the services themselves.
        plan.steps.push_back(committed({other, ReloadProxmoxApi{}}));
    }
    plan.notes = {
        "distribute the new pve-root-ca.pem to the browsers and programs that trust the old one"};
    std::vector<std::string> offline;
    for (const ListedNode& member : state.members()) {
        if (!state.is_online(member.name)) offline.push_back(member.name);
    }
    if (!offline.empty()) {
        plan.notes.push_back(
            "run 'cfsgate cluster updatecerts' on these nodes when they are back: " +
            joined(offline));
    }
    return plan;
}

}  // namespace cfsgate::clients
