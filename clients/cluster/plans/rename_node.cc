// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rename_node.h"

#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

std::vector<Problem> problems_of_renaming(const ClusterState& state, const Renaming& wanted) {
    std::vector<Problem> problems = problems_of_change(state);
    if (!problems.empty()) return problems;
    const std::string command = "cfsgate cluster rename-node " + wanted.from + " " + wanted.to;
    const auto members = state.members();
    const bool has_from = find_member(members, wanted.from) != nullptr;
    const bool has_to = find_member(members, wanted.to) != nullptr;
    if (!has_from && !has_to) {
        return {{"", wanted.from + " is not a member of the cluster", "cfsgate cluster nodes"}};
    }
    if (has_from && has_to) {
        return {{"", wanted.to + " is the name of another member", "choose an unused name"}};
    }
    if (state.local.name != wanted.from && state.local.name != wanted.to) {
        return {{"", "cannot rename " + wanted.from + " from " + state.local.name,
                 "on " + wanted.from + ": " + command}};
    }
    if (has_from && wanted.has_new_directory) {
        problems.push_back(
            {"", "/etc/pve/nodes/" + wanted.to + " exists already",
             "if a node of this name is permanently lost: cfsgate cluster remove " + wanted.to});
    }
    if (!wanted.resolves) {
        problems.push_back({"", wanted.to + " does not resolve to an address of this host",
                            "map it to this host's address in /etc/hosts or DNS"});
    }
    if (!wanted.running.empty()) {
        problems.push_back({"running",
                            "running guests keep the old node name until they are restarted: " +
                                ids_of(wanted.running),
                            "migrate them, or shut them down"});
    }
    if (wanted.has_ceph) {
        problems.push_back(
            {"ceph", "ceph.conf names " + wanted.from + ", and Ceph services cannot be renamed",
             "remove them from this node, and recreate them afterwards"});
    }
    append(problems, problems_of_services(state, wanted.from));
    return problems;
}

Step rename_hosts_file_on(const Target& node, const Renaming& wanted) {
    return {{node, RenameInHostsFile{wanted.from, wanted.to}},
            {{node, RenameInHostsFile{wanted.to, wanted.from}}}};
}

void rename_in_tree(const ClusterState& state, const Renaming& wanted, Plan& plan) {
    const std::string old_directory = "nodes/" + wanted.from;
    const std::string new_directory = "nodes/" + wanted.to;
    for (const auto& [path, text] : wanted.files) {
        if (with_node_renamed(path, text, wanted.from, wanted.to) == text) continue;
        plan.steps.push_back({RenameInFile{path, wanted.from, wanted.to},
                              {RenameInFile{path, wanted.to, wanted.from}}});
    }
    if (find_member(state.members(), wanted.from) != nullptr) {
        const auto text = with_name(*state.configuration, wanted.from, wanted.to);
        if (!text) {
            // A plan with problems has said why already.
            if (plan.problems.empty())
                plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
            return;
        }
        plan.steps.push_back(change_configuration(state, *text));
    }
    if (wanted.has_old_directory) {
        plan.steps.push_back({MoveTreeDirectory{old_directory, new_directory},
                              {MoveTreeDirectory{new_directory, old_directory}}});
    }
}

/// From the host's name to the daemon that has it. The daemon starts only if its name resolves: so /etc/hosts and the
/// name change together, and are taken back together.
void rename_host(const ClusterState& state, const Renaming& wanted, Plan& plan) {
    const RenameInHostsFile old_hosts{wanted.to, wanted.from};
    const RestartService restart{Service::Daemon};
    const Step save_name{WriteHostFile{kHostNameFile, wanted.to + "\n"},
                         {WriteHostFile{kHostNameFile, wanted.from + "\n"}}};
    if (state.local.name == wanted.to) {
        if (wanted.saved_name != wanted.to) plan.steps.push_back(save_name);
        return;
    }
    plan.steps.push_back(rename_hosts_file_on(Target(), wanted));
    plan.steps.push_back(save_name);
    plan.steps.push_back(
        {SetHostName{wanted.to}, {old_hosts, SetHostName{wanted.from}, restart, AwaitMember{}}});
    plan.steps.push_back({restart});
    plan.steps.push_back({AwaitMember{}});
}

}  // namespace

Plan plan_rename_node(const ClusterState& state, const Renaming& wanted) {
    Plan plan;
    plan.done = "this node is named " + wanted.to;
    plan.problems = problems_of_renaming(state, wanted);
    append(plan.problems, problems_of_unit(state));

    if (!state.member || !state.configuration) return plan;
    rename_in_tree(state, wanted, plan);
    rename_host(state, wanted, plan);
    if (plan.steps.empty() && wanted.has_certificate) return plan;

    if (state.local.name != wanted.to) {
        const std::string snapshot = timestamped(state, "rename-node-");
        plan.notes.push_back("the snapshot " + snapshot + " has the previous state");
        std::vector<Step> first{{KeepSnapshot{snapshot}}};
        for (const Target& other : state.others_online()) {
            if (other.name != wanted.to) first.push_back(rename_hosts_file_on(other, wanted));
        }
        plan.steps.insert(plan.steps.begin(), first.begin(), first.end());
    }
    plan.steps.push_back({RestartProxmoxServices{}, {}, true});
    plan.steps.push_back(make_certificates());
    plan.notes.emplace_back("running shells and other programs still show the old name");

    return plan;
}

}  // namespace cfsgate::clients
