// SPDX-License-Identifier: Apache-2.0
// What plans do where agents of high availability would reset a host.
#include "clients/cluster/model/high_availability.h"

#include <gtest/gtest.h>

#include "clients/cluster/plans/edit.h"
#include "clients/cluster/plans/leave.h"
#include "clients/cluster/plans/link_changes.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/rekey.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

constexpr Moment kWhen = 1'700'000'000;

std::string agent_state(const std::string& state, Moment written) {
    return R"({"state": ")" + state + R"(", "timestamp": )" + std::to_string(written) + "}";
}

ClusterState member_with_agents() {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.nodes["node1"].ha = HaState{true, true, {"vm:100"}};
    host.nodes["node2"].ha = HaState{true, false};
    return host;
}

std::string with_token(const std::string& text) {
    const std::string before = "token_coefficient: 125";
    std::string changed = text;
    return changed.replace(changed.find(before), before.size(), "token_coefficient: 650");
}

Texts at_the_end(const Plan& plan) {
    Texts texts;
    for (const Action& action : plan.afterwards) texts.push_back(describe(action));
    return texts;
}

TEST(HaAgents, AreActiveWhileTheyWriteTheirState) {
    HaFiles files;
    files.nodes = {{"node1", agent_state("active", kWhen - 20)},
                   {"node2", agent_state("wait_for_agent_lock", kWhen)},
                   {"node3", agent_state("active", kWhen - 500)},
                   {"node4", ""}};
    files.manager =
        R"({"service_status": {"vm:100": {"node": "node1"}, "ct:101": {"node": "node9"}}})";
    EXPECT_TRUE(ha_states_in(files, kWhen).at("node1").is_armed())
        << "for ten minutes after the last resource was removed";
    EXPECT_EQ(ha_states_in(files, kWhen).at("node1").services, Texts());
    files.resources = "vm: 100\n\tstate started\n";
    const auto agents = ha_states_in(files, kWhen);
    EXPECT_EQ(agents.size(), 3U);
    EXPECT_TRUE(agents.at("node1").is_armed());
    EXPECT_EQ(agents.at("node1").services, Texts{"vm:100"});
    EXPECT_FALSE(agents.at("node2").is_armed() || agents.at("node3").is_armed());
}

TEST(HaAgents, ArmTheWatchdogInEveryStateThatHoldsOrHasLostTheLock) {
    for (const char* const state : {"active", "lost_agent_lock", "maintenance"}) {
        EXPECT_TRUE(ha_states_in({"", "", {{"node1", agent_state(state, kWhen)}}}, kWhen)
                        .at("node1")
                        .is_armed())
            << state;
    }
    const HaFiles idle_manager{"",
                               R"({"master_node": "node1", "timestamp": 1700000000})",
                               {{"node1", agent_state("wait_for_agent_lock", kWhen)}}};
    EXPECT_TRUE(ha_states_in(idle_manager, kWhen).at("node1").is_armed());
    EXPECT_FALSE(ha_states_in(idle_manager, kWhen + 500).at("node1").is_armed());
}

TEST(HaAtRest, IsAskedForOnlyWhereTheRingCouldStayApart) {
    const ClusterState host = member_with_agents();
    const auto asked = [&](const Plan& plan) {
        return problems(validated(host, plan)) == Texts{"ha"};
    };
    EXPECT_FALSE(asked(plan_votes(host, "node2", 2)));
    EXPECT_FALSE(asked(plan_rekey(host, kNewKey)));
    EXPECT_FALSE(asked(plan_link_address(host, 0, {{"node2", "10.1.0.2"}})));
    EXPECT_FALSE(asked(plan_qdevice_setup(host, "10.0.0.9")));
    EXPECT_TRUE(asked(plan_edit(host, with_token(*host.configuration))));
    EXPECT_TRUE(asked(plan_delnode(host, {"node2"}))) << "it is ended for good";
    ClusterState without = host;
    for (auto& [name, node] : without.nodes) node.ha.reset();
    EXPECT_TRUE(problems(validated(without, plan_delnode(host, {"node2"}))).empty());
}

TEST(HaAtRest, AgentsStopFirstAndStartInAnyCase) {
    const ClusterState host = member_with_agents();
    const Plan plan =
        validated(host, with_ha_stopped(host, plan_edit(host, with_token(*host.configuration))));
    const Texts made = steps(plan);
    ASSERT_GT(made.size(), 4U);
    EXPECT_EQ(Texts(made.begin(), made.begin() + 4),
              (Texts{"stop pve-ha-lrm", "stop pve-ha-lrm on node2", "stop pve-ha-crm",
                     "stop pve-ha-crm on node2"}));
    const Texts wake{"start pve-ha-crm", "start pve-ha-crm on node2", "start pve-ha-lrm",
                     "start pve-ha-lrm on node2"};
    EXPECT_EQ(at_the_end(plan), wake);
    // After a killed command, the operation log says which services to start.
    EXPECT_EQ(
        at_the_end(validated(host, with_ha_stopped(host, plan_edit(host, *host.configuration)))),
        Texts());
}

TEST(HaAtRest, ServicesOfANodeThatGoesMoveFirst) {
    ClusterState host = member_with_agents();
    host.nodes["node2"].ha->services = {"vm:102", "ct:103"};
    const Plan plan = validated(host, with_ha_stopped(host, plan_delnode(host, {"node2"})));
    EXPECT_EQ(problems(plan), Texts{"ha"});
    EXPECT_NE(plan.problems[0].text.find("vm:102, ct:103"), std::string::npos);
    EXPECT_EQ(problems(plan_leave(host, peer(*host.configuration), "")), Texts{"ha"}) << "vm:100";
}

}  // namespace
}  // namespace cfsgate::clients
