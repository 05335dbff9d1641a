// SPDX-License-Identifier: Apache-2.0
// Hosts as plans see them, and what their plans say.
#pragma once

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/join_contact.h"
#include "clients/cluster/model/survey.h"
#include "clients/cluster/model/validator.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {

using Texts = std::vector<std::string>;

inline const std::string kNewKey = "new key";

inline NodeFacts& facts_of(ClusterState& state) {
    std::optional<NodeFacts>& facts = state.nodes[state.local.name].facts;
    return facts ? *facts : facts.emplace();
}

inline void set_daemon_down(ClusterState& state) {
    state.nodes[state.local.name].daemon = Health::Down;
}

/// The other nodes go offline. The local daemon keeps responding.
inline void set_online(ClusterState& state, const Texts& names) {
    for (auto& [name, node] : state.nodes) node.daemon = node.corosync = Health::Down;
    for (const std::string& name : names)
        state.nodes[name].daemon = state.nodes[name].corosync = Health::Up;
    state.nodes[state.local.name].daemon = Health::Up;
}

/// A healthy standalone host.
inline ClusterState host_alone(const std::string& name = "node1",
                               const std::string& address = "10.0.0.1") {
    ClusterState host;
    host.local.name = name;
    host.local.addresses = {address};
    host.local.unit = "cfsgated";
    host.local.has_corosync = true;
    host.nodes[name].daemon = Health::Up;
    facts_of(host).interfaces = {"127.0.0.1", address};
    facts_of(host).has_qdevice_package = true;
    return host;
}

/// node1, with node2 online.
inline ClusterState member(const std::string& configuration) {
    ClusterState host = host_alone();
    host.local.has_key = host.member = host.quorate = host.in_sync = true;
    host.local.file = host.configuration = configuration;
    set_online(host, {"node1", "node2"});
    return host;
}

inline JoinContact peer(const std::string& configuration) {
    JoinContact peer;
    peer.host = "node1";
    peer.info.software = MemberSoftware::Cfsgate;
    peer.info.in_sync = true;
    peer.info.configuration = configuration;
    return peer;
}

/// A member that has answered, and whose address is its name.
inline SurveyedMember surveyed(const std::string& name, const CorosyncFiles& files) {
    return {name, name, files};
}

/// The plan with the validator's problems added.
inline Plan validated(const ClusterState& state, Plan plan) {
    append(plan.problems, validate(state, plan));
    return plan;
}

/// The votes, such as "1 of 3", in each loss of quorum that the validator reports.
inline Texts quorum_losses(const ClusterState& state, const Plan& plan) {
    const std::string start = "the cluster would lose quorum, with ";
    Texts counts;
    for (const Problem& problem : validate(state, plan)) {
        EXPECT_TRUE(problem.text.starts_with(start)) << problem.text;
        counts.push_back(
            problem.text.substr(start.size(), problem.text.find(" votes") - start.size()));
    }
    return counts;
}

inline std::string snapshot_step(const std::string& prefix) {
    return "save the snapshot " + timestamped(ClusterState(), prefix);
}

inline NewCluster cluster() { return {"testcl", "node1", 1, 1, 125, {{0, {"10.0.0.1"}}}}; }
inline NewMember second() { return {"node2", {}, 1, {{0, {"10.0.0.2"}}}}; }

/// A text that lacks `from` fails the test.
inline std::string replaced(std::string text, const std::string& from, const std::string& to) {
    const std::size_t at = text.find(from);
    EXPECT_NE(at, std::string::npos) << from;
    return at == std::string::npos ? text : text.replace(at, from.size(), to);
}

inline Texts steps(const Plan& plan) {
    for (const Problem& problem : plan.problems) ADD_FAILURE() << problem.text;
    Texts texts;
    for (const Step& step : plan.steps) texts.push_back(describe(step.action));
    return texts;
}

inline Texts problems(const Plan& plan) {
    Texts names;
    for (const Problem& problem : plan.problems) {
        EXPECT_FALSE(problem.text.empty() || problem.cure.empty());
        names.push_back(problem.name.empty() ? problem.text : problem.name);
    }
    return names;
}

}  // namespace cfsgate::clients
