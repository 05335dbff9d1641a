// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/leave.h"

#include <vector>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/quorum.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/cluster/plans/steps.h"
#include "clients/host/corosync_settings.h"
#include "clients/terminal/output.h"
#include "store/base/default_paths.h"
#include "store/pve/storage_config.h"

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
    "change the passwords of storages and other services that both this node and the cluster know";

/// With the certificate, the node could still connect to the QNetd server as the cluster.
std::vector<Step> steps_to_forget_qdevice(const ClusterState& state) {
    std::vector<Step> steps;
    if (state.own_facts().has_qdevice_certificate)
        steps = {committed(StopService{Service::QDevice}), committed(DeleteQDeviceCertificate{})};
    if (state.has_daemon() &&
        (state.saved_qdevice || has_qdevice(state.configuration.value_or("")))) {
        steps.push_back(committed(RemoveTreeDirectory{saved_qdevice::kDirectory}));
    }
    return steps;
}

/// Locks on a shared storage do not reach from one cluster to another.
std::vector<Problem> problems_of_storages(const ClusterState& state, const std::string& storages) {
    std::vector<Problem> problems;
    for (const std::string& name : pve::shared_storages_of(state.local.name, storages)) {
        problems.push_back(
            {"storage:" + name,
             "the storage " + name +
                 " would be used by both this node and the cluster without shared locks: guests "
                 "with the same VMID would overwrite each other's disks",
             "restrict it to the nodes of one side, or give this node another share or pool"});
    }
    return problems;
}

/// Each of them can be taken back.
std::vector<Step> steps_to_alone(const ClusterState& state) {
    const std::string file = default_paths::kCorosyncConf;
    std::vector<Step> steps{{StopService{Service::Corosync}, {StartService{Service::Corosync}}}};
    // systemd stops it together with corosync.
    if (state.own_facts().runs_qdevice) steps[0].undo.emplace_back(StartService{Service::QDevice});
    if (state.local.file)
        steps.push_back({RemoveFile{file}, {WriteHostFile{file, *state.local.file}}});
    if (state.configuration) {
        steps.push_back({StopService{Service::Daemon}, {StartService{Service::Daemon}}});
        const std::string backup = timestamped(state, kClusterStorePrefix);
        steps.push_back({SeparateStore{backup, state.local.name}, {RestoreStore{backup}}});
        steps.push_back({StartService{Service::Daemon}, {StopService{Service::Daemon}}});
    }
    return steps;
}

void forget_cluster_state(const StateCopies& copies, Plan& plan) {
    plan.steps.push_back(committed(ForgetStore{}));
    if (!copies.set_aside.empty()) {
        plan.warnings.push_back(
            "these earlier states can contain the cluster's keys and will be deleted: " +
            joined(copies.set_aside));
    }
    if (!copies.own.empty()) {
        plan.notes.push_back(
            "this node's data from before it joined was kept, and contains the secrets of that "
            "time: " +
            joined(copies.own));
    }
    if (!copies.unknown.empty()) {
        plan.notes.push_back("other files were kept; check them for the cluster's keys: " +
                             joined(copies.unknown));
    }
}

/// The store with the cluster's tree goes last: it says to the next call that this one was not done.
void finish_leaving(const ClusterState& state, const JoinContact& peer, Plan& plan) {
    plan.steps.push_back({RemoveFile{kRingKey}, {}, true});
    append(plan.steps, steps_to_forget_qdevice(state));
    plan.steps.push_back(make_certificates());

    if (peer.error.empty()) {
        plan.steps.push_back(committed({Target::host(peer.host), PurgeNode{state.local.name}}));
    } else {
        plan.notes.push_back(
            "to rotate the cluster keys, run on a member: cfsgate cluster remove " +
            state.local.name);
    }
    forget_cluster_state(state.local.copies, plan);
}

/// Back on the list; with its vote when it is there again, or the others would miss it. If corosync
/// is still running, it is not restarted: the other node of two would lose quorum.
std::vector<Action> back_into(const ClusterState& state, const JoinContact& peer,
                              const ListedNode& self) {
    NewMember without_vote = member_as_it_is(self);
    without_vote.votes = 0;
    const Target member = Target::endpoint(peer.host);
    std::vector<Action> actions{{member, AddMember{without_vote}},
                                InstallGrantedConfiguration{},
                                StartService{Service::Corosync},
                                AwaitMember{}};
    if (self.votes > 0) actions.emplace_back(member, GrantVotes{member_as_it_is(self)});
    if (has_qdevice(state.configuration.value_or("")))
        actions.emplace_back(member, ConfirmQDevice{});
    // It stops together with corosync.
    if (state.own_facts().runs_qdevice) actions.emplace_back(StartService{Service::QDevice});
    return actions;
}

}  // namespace

Plan plan_leave(const ClusterState& state, const JoinContact& peer, const std::string& storages) {
    Plan plan;
    plan.done = "this node is standalone and has kept its guests";
    if (state.has_daemon() && !state.configuration && !state.member) {
        if (state.local.is_leaving) finish_leaving(state, peer, plan);
        return plan;
    }
    // An earlier call was interrupted when this node was on no list any more.
    const auto theirs = parse_corosync_conf(peer.info.configuration.value_or(""));
    const bool is_off_list = state.configuration && peer.error.empty() && peer.info.in_sync &&
                             theirs &&
                             cluster_name_of(*peer.info.configuration).value_or("") ==
                                 cluster_name_of(*state.configuration).value_or("") &&
                             find_member(members_of(*theirs), state.local.name) == nullptr;
    if (!is_off_list) plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) {
        plan.problems.front().cure += "; if the cluster is permanently lost: cfsgate cluster clean";
        return plan;
    }
    if (!peer.error.empty() || !peer.info.in_sync) {
        plan.problems.push_back({"",
                                 "cannot contact another member: " +
                                     (peer.error.empty() ? "it has no quorum" : peer.error),
                                 "specify one that root can reach over SSH: cfsgate cluster leave "
                                 "HOST; if there is none: cfsgate cluster clean"});
    }
    append(plan.problems, problems_of_storages(state, storages));
    const auto members = state.members();
    const ListedNode* const self = is_off_list ? nullptr : find_member(members, state.local.name);
    if (!peer.error.empty()) return plan;
    plan.exceptions.loses_quorum = is_off_list;  // its own node list is outdated then
    plan.steps = steps_to_alone(state);
    // Taking back the first step starts corosync here, with the list that has this node again.
    plan.steps.front().undo.clear();
    if (self != nullptr) {
        if (!peer.info.suspends_qdevice) {
            append(plan.problems, problems_of_qdevice_membership(*state.configuration,
                                                                 "remove " + state.local.name));
        }

        append(plan.problems, problems_of_rekey(state, {state.local.name}));
        append(plan.problems, problems_of_services(state, state.local.name));
        plan.steps.insert(plan.steps.begin(),
                          {{Target::host(peer.host), DelistNode{state.local.name}},
                           back_into(state, peer, *self)});
    }
    finish_leaving(state, peer, plan);
    plan.notes.emplace_back(kSecretsNote);
    return plan;
}

Plan plan_clean(const ClusterState& state, const std::string& storages) {
    Plan plan;
    plan.done = "this node has no cluster configuration";
    const bool has_file = state.local.file && !is_example(*state.local.file);
    if (!has_file && !state.local.has_key && !state.configuration && !state.local.is_leaving)
        return plan;
    if (!state.has_daemon() || (state.member && !state.configuration)) {
        plan.problems.push_back(
            {"daemon",
             "cannot check whether this node is in a running cluster: the daemon does not respond",
             way_to_start(state)});
        plan.notes.emplace_back("the store still contains the cluster's files and keys");
    }
    if (state.configuration) append(plan.problems, problems_of_unit(state));
    plan.exceptions.loses_quorum = true;
    if (!state.others_online().empty()) {
        plan.problems.push_back(
            {"", "other members of the cluster are online", "use 'cfsgate cluster leave' instead"});
    } else if (state.configuration) {
        plan.problems.push_back({"gone", "cannot verify that no other member is still running",
                                 "start them, and use: cfsgate cluster leave"});
        append(plan.problems, problems_of_storages(state, storages));
    }
    plan.steps = steps_to_alone(state);
    // With members missing, a restart may not regain quorum: it was forced, or wait_for_all applies.
    if (state.member && state.quorate && !count_votes(state).missing.empty())
        plan.steps.front() = committed(StopService{Service::Corosync});
    plan.steps.push_back({RemoveFile{kRingKey}, {}, true});
    append(plan.steps, steps_to_forget_qdevice(state));
    if (state.configuration || state.local.is_leaving) {
        plan.steps.push_back(make_certificates());
        forget_cluster_state(state.local.copies, plan);
        plan.notes.emplace_back(kSecretsNote);
    }
    return plan;
}

}  // namespace cfsgate::clients
