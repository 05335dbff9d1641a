// SPDX-License-Identifier: Apache-2.0
#include "replication/node/own_cluster.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cfsgate::replication {
namespace {

std::string stored_cluster(const std::string& name) {
    std::string text = "totem {\n cluster_name: " + name + "\n}\nnodelist {\n";
    for (const char* number : {"1", "2", "3"}) {
        text += " node {\n  name: node";
        text.append(number).append("\n  ring0_addr: 10.0.0.").append(number).append("\n }\n");
    }
    return text + "}\n";
}

ClusterConfig running_cluster(const std::string& name, const std::vector<std::string>& nodes,
                              const std::string& address = "10.0.0.9") {
    ClusterConfig config;
    config.cluster_name = name;
    for (const std::string& node : nodes) config.nodes.push_back({NodeId(1), 1, node, {address}});
    return config;
}

TEST(OwnClusterTest, TheNameIdentifiesAClusterWhoseNodesHaveChanged) {
    EXPECT_TRUE(check_own_cluster(stored_cluster("lab"), running_cluster("lab", {"node7"})));
}

TEST(OwnClusterTest, TheNodesIdentifyARenamedCluster) {
    EXPECT_TRUE(
        check_own_cluster(stored_cluster("lab"), running_cluster("new", {"node1", "node2"})));
}

TEST(OwnClusterTest, OneCommonNodeIsNotEnough) {
    const Status own =
        check_own_cluster(stored_cluster("lab"), running_cluster("other", {"node1", "b", "c"}));
    ASSERT_FALSE(own);
    EXPECT_THAT(own.error().detail,
                testing::HasSubstr("'other', but this node is a member of 'lab'"));
}

TEST(OwnClusterTest, DebiansSampleIsRefusedEvenUnderTheSameName) {
    EXPECT_FALSE(check_own_cluster(stored_cluster("debian"),
                                   running_cluster("debian", {"node1"}, "127.0.0.1")));
}

TEST(OwnClusterTest, AnUnreadableCorosyncIsNotTrusted) {
    EXPECT_FALSE(check_own_cluster(stored_cluster("lab"), fail(Errno::NotFound, "no name")));
}

TEST(OwnClusterTest, ABrokenFileDoesNotPreventItsOwnRepair) {
    EXPECT_TRUE(check_own_cluster("totem {\n", running_cluster("lab", {"node1"})));
}

}  // namespace
}  // namespace cfsgate::replication
