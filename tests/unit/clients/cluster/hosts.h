// SPDX-License-Identifier: Apache-2.0
// Hosts as plans see them, and what their plans say.
#pragma once

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "clients/cluster/plans/plans.h"

namespace cfsgate::clients {

using Texts = std::vector<std::string>;

/// A host as it should be, in no cluster.
inline Host host_alone(const std::string& name = "node1", const std::string& address = "10.0.0.1") {
    Host host;
    host.name = name;
    host.addresses = {address};
    host.interfaces = {"127.0.0.1", address};
    host.unit = "cfsgated";
    host.has_corosync = true;
    host.daemon = true;
    return host;
}

inline Host member(const std::string& configuration) {
    Host host = host_alone();
    host.has_key = host.member = host.in_step = true;
    host.file = host.tree = configuration;
    host.online = {"node1", "node2"};
    return host;
}

inline Peer peer(const std::string& configuration) {
    Peer peer;
    peer.host = "node1";
    peer.manager = Peer::Manager::Cfsgate;
    peer.in_step = true;
    peer.tree = configuration;
    return peer;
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
