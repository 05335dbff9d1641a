// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/qdevice.h"

#include <algorithm>
#include <cstdint>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

/// This node comes last: if it has completed a step, so have the others.
std::vector<Target> all_online(const ClusterState& state) {
    std::vector<Target> nodes = state.others_online();
    nodes.emplace_back();
    return nodes;
}

std::string qnetd_host_in(const std::string& text) {
    const auto parsed = parse_corosync_conf(text);
    return parsed ? parsed->section("quorum").section("device").section("net").value("host") : "";
}

/// A reinstalled member has no certificate, and an interrupted setup leaves the service stopped.
bool votes_for_all(const ClusterState& state) {
    return state.self().has_qdevice_vote.value_or(false) &&
           std::ranges::all_of(state.others_online(), [&](const Target& other) {
               if (!state.node(other.name).has_qdevice_vote.value_or(false)) return false;
               const std::optional<NodeFacts>& facts = state.node(other.name).facts;
               return !facts || (facts->has_qdevice_certificate && facts->runs_qdevice);
           });
}

std::vector<Problem> problems_of_members(const ClusterState& state) {
    std::vector<Problem> problems;
    for (const ListedNode& member : state.members()) {
        const std::optional<NodeFacts>& facts = state.node(member.name).facts;
        if (!state.is_online(member.name)) {
            problems.push_back(
                {"", member.name + " is offline, and every node needs the QDevice certificate",
                 "start it first"});
        } else if (facts && !facts->has_qdevice_package) {
            problems.push_back({"", "corosync-qdevice is not installed on " + member.name,
                                "on " + member.name + ": apt install corosync-qdevice"});
        }
    }
    return problems;
}

std::vector<Problem> problems_of_server(const ClusterState& state, const std::string& server,
                                        const std::string& cluster) {
    const std::optional<NodeFacts>& facts = state.node(server).facts;
    if (!facts) return {};  // the validator reports an unreachable host
    if (!facts->has_qnetd_package)
        return {{"", "corosync-qnetd is not installed on " + server,
                 "on " + server + ": apt install corosync-qnetd"}};
    // corosync-qnetd tells clusters apart only by name.
    if (contains(facts->qnetd_clusters, cluster) &&
        qnetd_host_in(state.configuration.value_or("")).empty()) {
        return {
            {"name", "the QNetd server already serves another cluster named " + cluster,
             "use another server; 'corosync-qnetd-tool -l' there lists the nodes of that cluster"}};
    }
    return {};
}

/// corosync.conf with the QDevice; none if that is impossible.
std::optional<std::string> add_device(const ClusterState& state, const std::string& server,
                                      Plan& plan) {
    const std::string current = state.configuration.value_or("");
    const std::vector<ListedNode> members = state.members();
    const bool is_even = members.size() % 2 == 0;
    if (!is_even) {
        plan.problems.push_back(
            {"odd",
             "with an odd number of nodes, the QDevice gets so many votes that losing it and one "
             "node stops the cluster",
             "do not add a QDevice: a cluster with an odd number of nodes needs none"});
    }
    const auto votes = static_cast<std::uint32_t>(is_even ? 1 : members.size() - 1);
    const auto text = with_device(current, {server, is_even ? "ffsplit" : "lms", votes});
    if (!text) {
        plan.problems.push_back(
            {"", text.error().detail, "remove it first: cfsgate cluster qdevice-remove"});
        return {};
    }
    for (const std::string& reason : impossible_changes(current, *text)) {
        plan.problems.push_back({"", reason, "correct this with 'cfsgate cluster edit'"});
    }
    for (const ListedNode& member : members) {
        if (member.votes == 1) continue;
        plan.problems.push_back({"",
                                 "a QDevice requires one vote for each node, but " + member.name +
                                     " has " + std::to_string(member.votes),
                                 "cfsgate cluster votes " + member.name + " 1"});
    }
    return *text;
}

/// Always replaces the certificate, because a node or the server may have been reinstalled.
std::vector<Step> steps_to_certificates(const ClusterState& state, const std::string& server,
                                        const std::string& cluster,
                                        const std::optional<Witness>& token) {
    std::vector<Step> steps;
    if (token) {
        for (const Target& node : all_online(state))
            steps.push_back(
                committed({node, InstallQDeviceCertificate{token->authority, token->keys}}));
        return steps;
    }
    steps.push_back(committed({Target::host(server), IssueQDeviceCertificate{cluster}}));
    for (const Target& other : state.others_online())
        steps.push_back(committed({other, CopyQDeviceCertificate{}}));
    return steps;
}

}  // namespace

Plan plan_qdevice_setup(const ClusterState& state, const std::string& server,
                        const std::optional<Witness>& token) {
    Plan plan;
    plan.done = "the QDevice at " + server + " is voting";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    plan.problems = problems_of_members(state);
    const std::string current = state.configuration.value_or("");
    const bool is_listed = qnetd_host_in(current) == server;
    if (is_listed) plan.steps = steps_to_finish_change(state);
    if (is_listed && votes_for_all(state)) return plan;
    const auto text = is_listed ? current : add_device(state, server, plan);
    if (!text) return plan;
    const std::string cluster = cluster_name_of(current).value_or("");
    if (!token) {
        append(plan.problems, problems_of_server(state, server, cluster));
        plan.without_ssh = "for the QNetd server, use a token from 'cfsgate cluster qdevice-token'";
    } else if (token->cluster != cluster) {
        plan.problems.push_back({"", "the token is for the cluster " + token->cluster,
                                 "on the QNetd server: cfsgate cluster qdevice-token " + cluster});
    }
    if (state.saved_qdevice)
        plan.steps.push_back(committed(RemoveTreeDirectory{saved_qdevice::kDirectory}));
    append(plan.steps, steps_to_certificates(state, server, cluster, token));
    if (!is_listed) plan.steps.push_back(configure_qdevice(state, *text, all_online(state)));
    // A new QDevice is removed again if it never votes. An existing one may be voting for other nodes.
    for (const Target& node : all_online(state)) {
        plan.steps.push_back({{node, RestartService{Service::QDevice}}, {}, is_listed});
    }
    plan.steps.push_back({AwaitDevice{.is_restarted = true}, {}, is_listed});
    // No rollback from here on: if another node fails, quorum depends on this node's vote.
    plan.steps.push_back(committed(AwaitDevice{.voters = all_online(state), .is_restarted = true}));
    return plan;
}

std::vector<Step> steps_to_end_device(const ClusterState& state) {
    std::vector<Step> steps;
    if (state.saved_qdevice)
        steps.push_back(committed(RemoveTreeDirectory{saved_qdevice::kDirectory}));
    for (const Target& node : all_online(state)) {
        steps.push_back(committed({node, StopService{Service::QDevice}}));
        steps.push_back(committed({node, DeleteQDeviceCertificate{}}));
    }
    return steps;
}

Plan plan_qdevice_remove(const ClusterState& state) {
    Plan plan;
    plan.done = "the cluster has no QDevice";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    const auto text = without_device(state.configuration.value_or(""));
    plan.steps =
        text ? std::vector{change_configuration(state, *text)} : steps_to_finish_change(state);
    if (!text && !state.own_facts().has_qdevice_certificate && !state.saved_qdevice) return plan;
    append(plan.steps, steps_to_end_device(state));
    for (const ListedNode& member : state.members()) {
        if (state.is_online(member.name)) continue;
        plan.notes.push_back(
            "when " + member.name +
            " is back, run 'cfsgate cluster qdevice-remove' on it to stop its corosync-qdevice");
    }
    return plan;
}

}  // namespace cfsgate::clients
