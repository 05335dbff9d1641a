// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/configuration.h"

#include <gtest/gtest.h>

#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

std::string changed(const Result<std::string>& text) {
    if (!text) ADD_FAILURE() << text.error().detail;
    return text.value_or("");
}

NewCluster first_cluster() { return {"testcl", "node1", 1, 1, 125, {{0, {"10.0.0.1"}}}}; }

NewMember second_node() { return {"node2", {}, 1, {{0, {"10.0.0.2"}}}}; }

TEST(ClusterConfiguration, IsWhatTheOriginalsToolsMake) {
    NewCluster cluster = first_cluster();
    EXPECT_EQ(make_configuration(cluster), recorded("create-default.conf"));
    cluster.id = 5;
    cluster.votes = 2;
    cluster.links[1] = {"10.1.0.1", 20};
    EXPECT_EQ(make_configuration(cluster), recorded("create-two-links.conf"));
    EXPECT_EQ(changed(with_member(recorded("create-default.conf"), second_node())),
              recorded("after-addnode.conf"));
}

TEST(ClusterConfiguration, AMemberComesAndGoes) {
    const std::string before = recorded("create-default.conf");
    const std::string with = changed(with_member(before, second_node()));
    std::string after = changed(without_member(with, "node2"));
    EXPECT_EQ(config_version_of(after), 3U);
    after.replace(after.find("config_version: 3"), 17, "config_version: 1");
    EXPECT_EQ(after, before);
}

TEST(ClusterConfiguration, ANodeWithoutAVoteHasThatWrittenOut) {
    NewMember member = second_node();
    member.votes = 0;
    const std::string text = changed(with_member(recorded("create-default.conf"), member));
    EXPECT_NE(text.find("quorum_votes: 0"), std::string::npos);
    EXPECT_EQ(changed(with_votes(text, "node2", 1)).find("quorum_votes: 0"), std::string::npos);
}

TEST(ClusterConfiguration, GivesTheLowestFreeId) {
    const std::string text = recorded("after-addnode.conf");
    const std::string without_first = changed(without_member(text, "node1"));
    const std::string again =
        changed(with_member(without_first, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}));
    const auto members = members_of(*parse_corosync_conf(again));
    ASSERT_NE(find_member(members, "node3"), nullptr);
    EXPECT_EQ(find_member(members, "node3")->id, 1U);
    EXPECT_EQ(find_member(members, "node3")->addresses.at(0), "10.0.0.3");
}

TEST(ClusterConfiguration, RefusesWhatWouldBreakTheRing) {
    const std::string text = recorded("after-addnode.conf");
    const auto refusal = [&](const NewMember& member) {
        const auto done = with_member(text, member);
        return done ? "taken" : done.error().detail;
    };
    EXPECT_EQ(refusal(second_node()), "node2 is already a member");
    EXPECT_EQ(refusal({"node3", 2, 1, {{0, {"10.0.0.3"}}}}), "node ID 2 is already used by node2");
    EXPECT_EQ(refusal({"node3", {}, 1, {{0, {"10.0.0.2"}}}}),
              "the address 10.0.0.2 for link 0 is already used by node2 on link 0");
    EXPECT_EQ(refusal({"node3", {}, 1, {{0, {"10.0.0.3"}}, {1, {"10.1.0.3"}}}}),
              "the new node needs an address on each link of the cluster (0); links given: "
              "0, 1");
    EXPECT_FALSE(without_member(text, "node7"));
    EXPECT_FALSE(without_member(recorded("create-default.conf"), "node1"));
    EXPECT_FALSE(with_member("totem {\n}\n", second_node()));
}

TEST(ClusterConfiguration, ADeviceWithoutVotesAllowsNoNodeWithoutOne) {
    std::string text = recorded("after-qdevice-setup.conf");
    EXPECT_TRUE(with_votes(text, "node2", 0));
    text.erase(text.find("    votes: 1\n"), 13);
    EXPECT_FALSE(with_votes(text, "node2", 0));
    EXPECT_FALSE(with_member(text, {"node3", {}, 0, {{0, {"10.0.0.3"}}}}));
}

TEST(ClusterConfiguration, KnowsNames) {
    EXPECT_TRUE(is_name("node-1"));
    for (const char* const wrong : {"", "-a", "a-", "a b", "a.b", "a;b"}) {
        EXPECT_FALSE(is_name(wrong)) << wrong;
    }
    EXPECT_FALSE(is_name("sixteen-letters-", 15));
}

}  // namespace
}  // namespace cfsgate::clients
