// SPDX-License-Identifier: Apache-2.0
// A node that leaves its cluster and goes on alone, with its own guests; and one whose cluster is gone.
#include <algorithm>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/guests.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "store/base/default_paths.h"

namespace cfsgate::clients {
namespace {

/// As it is on the list now.
NewMember member_as_it_is(const ListedNode& member) {
    NewMember same;
    same.name = member.name;
    same.id = member.id;
    same.votes = member.votes;
    for (const auto& [number, address] : member.addresses) same.links[number] = {address};
    return same;
}

const char* const kSecretsNote =
    "passwords of storages and other services that both sides know are yours to change";

}  // namespace

std::vector<Problem> problems_of_storages(const Host& host, const std::string& storages) {
    std::vector<Problem> problems;
    for (const std::string& name : shared_storages_of(host.name, storages)) {
        problems.push_back(
            {"storage:" + name,
             "the storage " + name +
                 " would be used by this node and the cluster, and neither sees the other's "
                 "locks: guests with one id overwrite each other's disks",
             "limit it to the nodes of one side, or give this node another share or pool"});
    }
    return problems;
}

/// Each of them can be taken back.
std::vector<Step> steps_to_alone(const Host& host) {
    const std::string file = default_paths::kCorosyncConf;
    std::vector<Step> steps{
        {Run{{"systemctl", "stop", "corosync"}}, {Run{{"systemctl", "start", "corosync"}}}}};
    if (host.file) steps.push_back({RemoveFile{file}, {WriteHostFile{file, *host.file}}});
    if (host.tree) {
        steps.push_back(
            {Run{{"systemctl", "stop", host.unit}}, {Run{{"systemctl", "start", host.unit}}}});
        steps.push_back({SeparateStore{host.name}, {RestoreStore{}}});
        steps.push_back(
            {Run{{"systemctl", "start", host.unit}}, {Run{{"systemctl", "stop", host.unit}}}});
    }
    return steps;
}

namespace {

/// The store with the cluster's tree goes last: it says to the next call that this one was not done.
void finish_leaving(const Host& host, const Peer& peer, Plan& plan) {
    plan.steps.push_back({RemoveFile{kRingKey}, {}, true});
    plan.steps.push_back(make_certificates());
    const std::vector<std::string> remove{"cfsgate", "cluster", "remove",  host.name,
                                          "--allow", "guests",  "--allow", "absent"};
    if (peer.error.empty()) {
        plan.steps.push_back({RunOn{peer.host, remove}, {}, true});
    } else {
        plan.notes.push_back(
            "on a member, which gives the others new keys: cfsgate cluster remove " + host.name);
    }
    plan.steps.push_back({ForgetStore{}, {}, true});
}

/// Back on the list; with its vote when it is there again, or the others would miss it.
std::vector<Action> back_into(const Peer& peer, const ListedNode& self) {
    NewMember without_vote = member_as_it_is(self);
    without_vote.votes = 0;
    std::vector<Action> actions{
        add_member_on(peer.host, without_vote),
        Fetch{peer.host, std::string(default_paths::kMountPoint) + "/corosync.conf",
              default_paths::kCorosyncConf},
        Run{{"systemctl", "restart", "corosync"}}, AwaitMember{}};
    if (self.votes > 0) {
        actions.push_back(RunOn{
            peer.host, {"cfsgate", "cluster", "votes", self.name, std::to_string(self.votes)}});
    }
    return actions;
}

}  // namespace

Plan plan_leave(const Host& host, const Peer& peer, const std::string& storages) {
    Plan plan;
    plan.done = "this node is in no cluster, and has its own guests";
    if (host.daemon && !host.tree && !host.member) {
        if (host.is_leaving) finish_leaving(host, peer, plan);
        return plan;
    }
    // An earlier call was interrupted when this node was on no list any more.
    const auto theirs = parse_corosync_conf(peer.tree.value_or(""));
    const bool is_off_list =
        host.tree && peer.error.empty() && peer.in_step && theirs &&
        cluster_name_of(*peer.tree).value_or("") == cluster_name_of(*host.tree).value_or("") &&
        find_member(members_of(*theirs), host.name) == nullptr;
    if (!is_off_list) plan.problems = problems_of_change(host);
    if (!plan.problems.empty()) {
        plan.problems.front().cure += "; if the cluster is gone for good: cfsgate cluster clean";
        return plan;
    }
    if (!peer.error.empty() || !peer.in_step) {
        plan.problems.push_back(
            {"",
             "no other member can be told: " +
                 (peer.error.empty() ? "it has no quorum" : peer.error),
             "name one that root reaches by ssh: cfsgate cluster leave HOST; if there is none, "
             "cfsgate cluster clean"});
    }
    append(plan.problems, problems_of_storages(host, storages));
    const auto members = members_of(host);
    const ListedNode* const self = is_off_list ? nullptr : find_member(members, host.name);
    plan.steps = steps_to_alone(host);
    // Taking back the first step starts corosync here, with the list that has this node again.
    plan.steps.front().undo.clear();
    if (self != nullptr) {
        append(plan.problems, problems_of_qdevice_membership(*host.tree, "remove " + host.name));
        append(plan.problems, problems_of_votes_without(host, {host.name}));
        append(plan.problems, problems_of_rekey(host, {host.name}));
        append(plan.problems, problems_of_services(host, host.name));
        plan.steps.insert(
            plan.steps.begin(),
            {RunOn{peer.host, {"cfsgate", "cluster", "delnode", host.name, "--allow", "ha"}},
             back_into(peer, *self)});
    }
    finish_leaving(host, peer, plan);
    plan.notes.emplace_back(kSecretsNote);
    return plan;
}

Plan plan_clean(const Host& host, const std::string& storages) {
    Plan plan;
    plan.done = "nothing of a cluster is left on this node";
    const bool has_file = host.file && !is_example(*host.file);
    if (!has_file && !host.has_key && !host.tree && !host.is_leaving) return plan;
    if (!host.daemon || (host.member && !host.tree)) {
        plan.problems.push_back({"daemon",
                                 "the daemon does not say whether this node is in a cluster that "
                                 "lives",
                                 way_to_start(host)});
        plan.notes.emplace_back("the store still has the cluster's tree, with its keys");
    }
    if (host.tree && host.unit.empty()) {
        plan.problems.push_back(
            {"", "systemd runs no cfsgated here, and the daemon has to be restarted",
             way_to_start(host)});
    }
    const auto others = std::count_if(host.online.begin(), host.online.end(),
                                      [&](const std::string& name) { return name != host.name; });
    if (others > 0) {
        plan.problems.push_back(
            {"", "other members of the cluster are there", "cfsgate cluster leave"});
    } else if (host.tree) {
        plan.problems.push_back(
            {"gone", "from here nobody can see whether other members still run somewhere",
             "start them, and use: cfsgate cluster leave"});
        append(plan.problems, problems_of_storages(host, storages));
    }
    plan.steps = steps_to_alone(host);
    plan.steps.push_back({RemoveFile{kRingKey}, {}, true});
    if (host.tree || host.is_leaving) {
        plan.steps.push_back(make_certificates());
        plan.steps.push_back({ForgetStore{}, {}, true});
        plan.notes.emplace_back(kSecretsNote);
    }
    return plan;
}

namespace {

/// The member that was named, or the first other one that is there.
std::string other_member(const Arguments& arguments, const Host& host) {
    if (!arguments.operands.empty()) return arguments.operands[0];
    for (const ListedNode& member : members_of(host)) {
        const bool is_there = is_online(host, member.name);
        if (is_there && member.name != host.name) return address_of(member);
    }
    // corosync may be off here already.
    for (const ListedNode& member : members_of(host)) {
        if (member.name != host.name) return address_of(member);
    }
    return "";
}

int run_cluster_leave(const Arguments& arguments) {
    const auto alone = lock_membership();
    if (!alone) return refuse(arguments, alone.error().detail, kFailed);
    Machine machine(arguments);
    const Host host = machine.look();
    const std::string other = other_member(arguments, host);
    Peer peer;
    peer.error = "none is there";
    if (!other.empty()) peer = machine.look_at(other);
    const auto storages = machine.tree().read("storage.cfg");
    const Plan plan = with_agents_at_rest(host, plan_leave(host, peer, storages.value_or("")),
                                          arguments.has(kRestHa));
    return run_plan(arguments, plan, machine);
}

int run_cluster_clean(const Arguments& arguments) {
    const auto alone = lock_membership();
    if (!alone) return refuse(arguments, alone.error().detail, kFailed);
    Machine machine(arguments);
    const Host host = machine.look();
    const auto storages = machine.tree().read("storage.cfg");
    const Plan plan =
        with_agents_at_rest(host, plan_clean(host, storages.value_or("")), arguments.has(kRestHa));
    return run_plan(arguments, plan, machine);
}

}  // namespace

const Command kClusterLeaveCommand{
    .name = "cluster leave",
    .operands = "[HOST]",
    .summary = "Leave the cluster and run standalone",
    .description =
        "Run this on the departing node. It keeps its own guests and gives up the cluster's keys "
        "and history; the remaining members rotate their keys. HOST is the member to contact over "
        "SSH; by default one is selected automatically.",
    .examples = {"cfsgate cluster leave --dry-run", "cfsgate cluster leave"},
    .options = restart_options(),
    .run = run_cluster_leave,
};

const Command kClusterCleanCommand{
    .name = "cluster clean",
    .summary = "Make a removed node standalone",
    .description =
        "Deletes the cluster configuration and keys from this node without contacting the cluster. "
        "Use it after \"delnode\" or \"remove\", on the last node of a cluster, or after a failed "
        "join.",
    .examples = {"cfsgate cluster clean --allow unreachable-cluster"},
    .options = restart_options(),
    .run = run_cluster_clean,
};

}  // namespace cfsgate::clients
