// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/forced_quorum.h"

#include <string>
#include <vector>

#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"
#include "store/base/display.h"

namespace cfsgate::clients {

Plan plan_force_quorum(const ClusterState& state, unsigned minutes) {
    if (!state.member)
        return refusal("this node is not in a cluster, or its daemon is not running",
                       "see 'cfsgate status'");
    Plan plan;
    plan.done = "this node has quorum";
    if (state.quorate) return plan;
    if (state.stays_out)
        return refusal("this node stays out of the cluster, so forcing quorum would not help",
                       "see 'cfsgate status'");
    std::vector<std::string> missing;
    for (const ListedNode& member : state.members()) {
        if (member.name != state.local.name && !state.is_online(member.name))
            missing.push_back(member.name);
    }
    if (missing.empty())
        return refusal("all nodes are online, so forcing quorum would not help",
                       "find the cause with 'cfsgate doctor'");
    plan.problems.push_back(
        {"apart",
         "cannot verify that these nodes are powered off: " + joined(missing) +
             ". If one is running, forcing quorum risks split-brain: a guest could start twice and "
             "corrupt its disks",
         "check each node and power it off; if the nodes can be repaired soon, do that instead"});
    plan.steps.push_back({ForceQuorum{minutes}, {EndForcedQuorum{}}});
    plan.steps.push_back({AwaitMember{}});
    plan.notes = {
        "forced quorum ends after " + std::to_string(minutes) +
            " minutes or when the other nodes rejoin; to end it earlier: cfsgate cluster "
            "force-quorum --end",
        "remove all permanently lost nodes in one command: cfsgate cluster remove NODE...",
        "'cfsgate status' reports the changes made meanwhile, also after the other nodes rejoin"};
    if (has_qdevice(state.configuration.value_or(""))) {
        plan.notes.emplace_back(
            "this can stop corosync-qdevice on this node; when forced quorum has ended, run: "
            "systemctl restart corosync-qdevice");
    }
    return plan;
}

Plan plan_end_forced_quorum() {
    Plan plan;
    plan.done = "quorum is no longer forced";
    plan.steps.push_back(committed(EndForcedQuorum{}));
    plan.exceptions.loses_quorum = true;
    return plan;
}

Plan plan_expected_votes(unsigned votes) {
    Plan plan;
    // corosync accepts the request, but keeps expecting the vote of a registered QDevice.
    plan.done = "corosync was asked to expect " + counted(votes, "vote") +
                "; 'cfsgate status' shows whether this node has quorum";
    plan.steps.push_back(committed(SetExpectedVotes{votes}));
    plan.exceptions.loses_quorum = true;
    return plan;
}

}  // namespace cfsgate::clients
