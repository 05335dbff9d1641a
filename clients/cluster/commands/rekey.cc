// SPDX-License-Identifier: Apache-2.0
// New keys for the ring and for logins, so that a node which has left knows none of them.
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"

namespace cfsgate::clients {
namespace {

constexpr int kLoginKeyBits = 2048;

CorosyncSettings ring_settings(const Host& host) {
    const auto parsed = parse_corosync_conf(host.tree.value_or(""));
    return corosync_settings(parsed ? *parsed : ConfSection());
}

}  // namespace

/// Every node needs the file before the first one uses it: corosync has no time in which both keys are good.
std::vector<Step> steps_to_new_keys(const Host& host, const std::vector<std::string>& without) {
    const std::string key = ring_settings(host).key_file;
    const std::string next = key + ".new";
    const std::string before = key + ".before";
    // With a corosync.conf or a key that it does not take, a node would be left alone by the reload.
    const std::string use =
        "ln -f " + key + " " + before + " && mv " + next + " " + key + " && corosync -t";
    // While the new key lies beside the old one nothing was exchanged, and what an earlier call has left as the key
    // from before is an older one.
    const std::string go_back = "test -e " + next + " || test ! -e " + before + " || test " +
                                before + " -ef " + key + " || mv " + before + " " + key;
    // With halves of files that earlier calls have left when they were killed.
    const std::string forget = "rm -f " + before + " " + next + ".*";
    AwaitRing ring{others_online(host)};
    std::erase_if(ring.nodes, [&](const auto& node) { return contains(without, node.first); });
    std::vector<Step> steps{{MakeKey{next}, {RemoveFile{next}}}};
    for (const auto& [name, address] : ring.nodes) steps.push_back({Send{address, next, next}});
    // A reload of corosync while only some have the new file parts the ring.
    for (const auto& [name, address] : ring.nodes)
        steps.push_back({RunOn{address, {use}}, {RunOn{address, {go_back}}}});
    steps.push_back({Run{{"sh", "-c", use}}, {Run{{"sh", "-c", go_back}}}});
    steps.push_back({Run{{"corosync-cfgtool", "-R"}}, {}, true});
    for (const auto& [name, address] : ring.nodes)
        steps.push_back({RunOn{address, {forget}}, {}, true});
    steps.push_back({Run{{"sh", "-c", forget}}, {}, true});
    if (!ring.nodes.empty()) steps.push_back({std::move(ring), {}, true});
    // Users have to log in again.
    steps.push_back({MakeTreeKey{tree_keys::kLoginKey, kLoginKeyBits}, {}, true});
    steps.push_back({PublishTreeKey{tree_keys::kLoginKey, tree_keys::kLoginPublic}, {}, true});
    return steps;
}

std::vector<Problem> problems_of_rekey(const Host& host, const std::vector<std::string>& without) {
    std::vector<Problem> problems;
    if (ring_settings(host).key_in_text) {
        problems.push_back({"", "the ring's key stands in corosync.conf, and not in a file",
                            "put another one there: cfsgate cluster edit"});
    }
    for (const ListedNode& member : members_of(host)) {
        const bool is_there = is_online(host, member.name);
        if (is_there || contains(without, member.name)) continue;
        problems.push_back(
            {"absent", member.name + " is not there, and could not come back with its old key",
             "start it first; or afterwards, on it: cfsgate cluster join " + host.name});
    }
    return problems;
}

Plan plan_rekey(const Host& host) {
    Plan plan;
    plan.done = "the ring and logins have new keys";
    plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_rekey(host, {});
    // The reload ends a forced quorum.
    append(plan.problems, problems_of_votes_without(host, {}));
    plan.steps = steps_to_new_keys(host, {});
    plan.warnings = {kWarningOfNewKeys};
    plan.notes = {"whoever has logged in before has to do it again"};
    return plan;
}

namespace {

int run_cluster_rekey(const Arguments& arguments) {
    return run_change(arguments, [](const Host& host) { return plan_rekey(host); });
}

}  // namespace

const Command kClusterRekeyCommand{
    .name = "cluster rekey",
    .summary = "Rotate the corosync authkey and ticket signing key",
    .description =
        "All members must be reachable over SSH. The cluster may be partitioned for a few seconds, "
        "and recovers automatically.",
    .examples = {"cfsgate cluster rekey"},
    .options = change_options(),
    .run = run_cluster_rekey,
};

}  // namespace cfsgate::clients
