// SPDX-License-Identifier: Apache-2.0
// A new authority for the cluster's certificates.
#include <algorithm>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"

namespace cfsgate::clients {
namespace {

constexpr int kAuthorityBits = 4096;

}  // namespace

Plan plan_rotate_ca(const Host& host, const NodeNames& names) {
    Plan plan;
    plan.done = "the cluster has a new authority, and each node that is there a certificate of it";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    // A member that ssh does not reach would be left with a certificate that nobody trusts any more.
    for (const auto& [name, address] : others_online(host))
        plan.steps.push_back({RunOn{address, {"true"}}});
    plan.steps.push_back({MakeTreeKey{tree_keys::kAuthorityKey, kAuthorityBits}, {}, true});
    plan.steps.push_back({SignAuthority{}, {}, true});
    plan.steps.push_back({SignNode{names}, {}, true});
    // A member may run the original, whose tool does the same.
    const std::string renew = "cfsgate cluster updatecerts --force || pvecm updatecerts --force";
    std::string absent;
    for (const ListedNode& member : members_of(host)) {
        if (member.name == host.name) continue;
        if (!is_online(host, member.name)) {
            absent += (absent.empty() ? "" : ", ") + member.name;
        } else {
            plan.steps.push_back({RunOn{address_of(member), {renew}}, {}, true});
        }
    }
    plan.notes = {
        "browsers and programs that trust the old pve-root-ca.pem need the new one",
        "where pveproxy runs it has the old certificate until: systemctl reload pveproxy"};
    if (!absent.empty()) {
        plan.notes.push_back("on " + absent + ", when there again: cfsgate cluster updatecerts");
    }
    return plan;
}

namespace {

int run_cluster_rotate_ca(const Arguments& arguments) {
    return run_change(arguments,
                      [](const Host& host) { return plan_rotate_ca(host, names_of(host)); });
}

}  // namespace

const Command kClusterRotateCaCommand{
    .name = "cluster rotate-ca",
    .summary = "Replace the cluster CA",
    .description =
        "Issues new certificates to all online nodes. Run \"cfsgate cluster updatecerts\" on the "
        "others when they return, and distribute the new pve-root-ca.pem to clients that trust it.",
    .examples = {"cfsgate cluster rotate-ca"},
    .options = change_options(),
    .run = run_cluster_rotate_ca,
};

}  // namespace cfsgate::clients
