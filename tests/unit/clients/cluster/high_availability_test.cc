// SPDX-License-Identifier: Apache-2.0
// What plans do where agents of high availability would reset a host.
#include "clients/cluster/model/high_availability.h"

#include <gtest/gtest.h>

#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

constexpr Moment kWhen = 1'700'000'000;

std::string agent_state(const std::string& state, Moment written) {
    return R"({"state": ")" + state + R"(", "timestamp": )" + std::to_string(written) + "}";
}

Host member_with_agents() {
    Host host = member(recorded("after-addnode.conf"));
    host.agents = {{"node1", {true, {"vm:100"}}}, {"node2", {true, {}}}};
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
    EXPECT_TRUE(agents_in(files, kWhen).empty()) << "no service is configured";
    files.resources = "vm: 100\n\tstate started\n";
    const HaAgents agents = agents_in(files, kWhen);
    EXPECT_EQ(agents.size(), 3U);
    EXPECT_TRUE(agents.at("node1").is_active);
    EXPECT_EQ(agents.at("node1").services, Texts{"vm:100"});
    EXPECT_FALSE(agents.at("node2").is_active || agents.at("node3").is_active);
}

TEST(HaAtRest, IsAskedForOnlyWhereTheRingCouldStayApart) {
    const Host host = member_with_agents();
    const auto asked = [&](const Plan& plan) {
        return problems(with_agents_at_rest(host, plan, false)) == Texts{"ha"};
    };
    EXPECT_FALSE(asked(plan_votes(host, "node2", 2)));
    EXPECT_FALSE(asked(plan_rekey(host)));
    EXPECT_FALSE(asked(plan_link_address(host, 0, {{"node2", "10.1.0.2"}})));
    EXPECT_FALSE(asked(plan_qdevice_setup(host, "10.0.0.9")));
    EXPECT_TRUE(asked(plan_edit(host, with_token(*host.tree))));
    EXPECT_TRUE(asked(plan_delnode(host, {"node2"}))) << "it is ended for good";
    Host without = host;
    without.agents.clear();
    EXPECT_TRUE(
        problems(with_agents_at_rest(without, plan_delnode(host, {"node2"}), false)).empty());
}

TEST(HaAtRest, AgentsStopFirstAndStartInAnyCase) {
    const Host host = member_with_agents();
    const Plan plan = with_agents_at_rest(host, plan_edit(host, with_token(*host.tree)), true);
    const Texts made = steps(plan);
    ASSERT_GT(made.size(), 4U);
    EXPECT_EQ(
        Texts(made.begin(), made.begin() + 4),
        (Texts{"run systemctl stop pve-ha-lrm", "run on 10.0.0.2: systemctl stop pve-ha-lrm",
               "run systemctl stop pve-ha-crm", "run on 10.0.0.2: systemctl stop pve-ha-crm"}));
    const Texts wake{
        "run systemctl start pve-ha-crm", "run on 10.0.0.2: systemctl start pve-ha-crm",
        "run systemctl start pve-ha-lrm", "run on 10.0.0.2: systemctl start pve-ha-lrm"};
    EXPECT_EQ(at_the_end(plan), wake);
    // The call before was killed when its change was done.
    EXPECT_EQ(at_the_end(with_agents_at_rest(host, plan_edit(host, *host.tree), true)), wake);
}

TEST(HaAtRest, ServicesOfANodeThatGoesMoveFirst) {
    Host host = member_with_agents();
    host.agents["node2"].services = {"vm:102", "ct:103"};
    const Plan plan = with_agents_at_rest(host, plan_delnode(host, {"node2"}), true);
    EXPECT_EQ(problems(plan), Texts{"ha"});
    EXPECT_NE(plan.problems[0].text.find("vm:102, ct:103"), std::string::npos);
    EXPECT_EQ(problems(plan_leave(host, peer(*host.tree), "")), Texts{"ha"}) << "vm:100";
}

}  // namespace
}  // namespace cfsgate::clients
