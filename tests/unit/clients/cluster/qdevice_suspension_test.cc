// SPDX-License-Identifier: Apache-2.0
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/plans/join.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/qdevice.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

ClusterState pair_with_qdevice() {
    const std::string nodes = with_member(make_configuration(cluster()), second()).value();
    const std::string text = with_device(nodes, {"10.0.0.9", "ffsplit", 1}).value();
    ClusterState state = member(replaced(text, "tls: on", "tls: on\n      port: 5999"));
    state.qdevice_votes = true;
    return state;
}

/// node2 has joined without a vote while the QDevice is suspended.
ClusterState pair_before_the_vote() {
    const std::string saved = pair_with_qdevice().configuration.value_or("");
    ClusterState state = member(with_votes(without_device(saved).value(), "node2", 0).value());
    state.saved_qdevice = saved;
    return state;
}

TEST(QdeviceSuspension, PrecedesANodeWithoutAVote) {
    const ClusterState state = pair_with_qdevice();
    const Plan plan = validated(state, plan_addnode(state, {"node3", {}, 0, {{0, {"10.0.0.3"}}}}));
    EXPECT_EQ(steps(plan), (Texts{"save the QDevice settings and certificate",
                                  "apply corosync.conf version 4 on all members",
                                  "stop corosync-qdevice on node2", "stop corosync-qdevice",
                                  "apply corosync.conf version 5 on all members"}));
    EXPECT_FALSE(has_qdevice(*final_configuration(plan)));
    EXPECT_FALSE(steps(validated(state, plan_delnode(state, {"node2"}))).empty());
}

TEST(QdeviceSuspension, IsRefusedIfQuorumDependsOnTheQdevice) {
    JoinContact contact = peer(pair_with_qdevice().configuration.value_or(""));
    contact.info.suspends_qdevice = contact.info.qdevice_votes = true;
    const ClusterState host = host_alone("node3", "10.0.0.3");
    const auto join = [&] {
        return validated(joining_state(host, contact),
                         plan_join(host, contact, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}));
    };
    contact.info.connected = {"node1", "node2"};
    EXPECT_EQ(problems(join()), Texts());
    contact.info.connected = {"node1"};
    const Plan refused = join();
    ASSERT_EQ(refused.problems.size(), 1U);
    EXPECT_THAT(refused.problems[0].text, testing::HasSubstr("without the QDevice"));
    EXPECT_THAT(refused.problems[0].cure, testing::HasSubstr("cfsgate cluster remove node2"));
}

TEST(QdeviceSuspension, EndsWithTheVoteThatMakesTheNodeCountEven) {
    const ClusterState state = pair_before_the_vote();
    const Plan plan = validated(state, plan_votes(state, "node2", 1));
    EXPECT_THAT(steps(plan), testing::Contains("restart corosync-qdevice on node2"));
    EXPECT_THAT(*final_configuration(plan), testing::HasSubstr("port: 5999"));
    EXPECT_FALSE(plan.steps.front().is_optional);
    EXPECT_TRUE(plan.steps.back().is_optional);
}

TEST(QdeviceSuspension, ContinuesIfAMemberLacksThePackage) {
    ClusterState state = pair_before_the_vote();
    state.nodes["node2"].facts.emplace();
    const Plan plan = plan_votes(state, "node2", 1);
    EXPECT_EQ(steps(plan).size(), 1U);
    EXPECT_THAT(plan.notes.at(0), testing::HasSubstr("corosync-qdevice is not installed on node2"));
    EXPECT_EQ(steps(plan_qdevice_remove(state)).front(),
              "delete the directory /etc/pve/priv/qdevice");
}

}  // namespace
}  // namespace cfsgate::clients
