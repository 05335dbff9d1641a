// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/ssh_revocation.h"

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/plans/ssh_revocation.h"

namespace cfsgate::clients {
namespace {

Result<SshKeyRecords> read_ssh_key_records(const TreeFiles& tree, const ClusterState& state,
                                           std::vector<std::string> nodes) {
    for (const ListedNode& member : state.members()) nodes.push_back(member.name);
    SshKeyRecords records;
    records.shared_authorized_keys = CFSGATE_TRY(tree.read(kSharedAuthorizedKeys));
    for (const std::string& node : nodes) {
        records.root_keys[node] = CFSGATE_TRY(tree.read(root_keys_file(node)));
    }
    return records;
}

}  // namespace

Plan with_ssh_keys_revoked(Environment& environment, ClusterState& state,
                           const std::vector<std::string>& removed, Plan plan) {
    if (plan.steps.empty() && !plan.problems.empty()) return plan;
    const auto records = read_ssh_key_records(environment.local().tree(), state, removed);
    if (!records) {
        plan.problems.push_back({"", "cannot read the nodes' SSH keys: " + records.error().detail,
                                 "check 'cfsgate status', then run the command again"});
        return plan;
    }
    inspect_hosts(environment, state.others_online(), state);
    add_ssh_revocation(state, removed, *records, plan);
    return plan;
}

Status revoke_former_ssh_keys(Environment& environment, ClusterState& state, Plan& plan) {
    const SshKeyRecords records =
        CFSGATE_TRY(read_ssh_key_records(environment.local().tree(), state, {state.local.name}));
    inspect_hosts(environment, state.others_online(), state);
    add_former_ssh_revocation(state, records, plan);
    return {};
}

}  // namespace cfsgate::clients
