// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/cluster_id_maker.h"

#include <future>

#include <gtest/gtest.h>

#include "replication/core/message.h"
#include "replication/core/operation_codec.h"
#include "store/model/cluster_id.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::gateway::daemon {
namespace {

using test::take;

constexpr const char* kContent = "abcdefghijklmnopqrst\n";

std::vector<NodeId> nodes_of(const nlohmann::json& list) {
    std::vector<NodeId> nodes;
    for (const auto& node : list) nodes.emplace_back(node.get<std::uint32_t>());
    return nodes;
}

ClusterIdState state_of(const std::string& text) {
    if (text == "missing") return ClusterIdState::Missing;
    if (text == "valid") return ClusterIdState::Valid;
    if (text == "directory") return ClusterIdState::Directory;
    EXPECT_TRUE(text == "empty" || text == "invalid") << text;
    return ClusterIdState::Invalid;
}

TEST(ClusterIdTurn, SituationsOfTheOriginal) {
    const auto vectors = test::load_vectors("cluster-id.json");
    ASSERT_EQ(vectors["generation"].size(), 15U);
    for (const auto& one : vectors["generation"]) {
        ClusterView view;
        view.configured = nodes_of(one["configured"]);
        view.ring = nodes_of(one["corosync_members"]);
        view.group = nodes_of(one["group_members"]);
        view.self = NodeId(one["own_nodeid"].get<std::uint32_t>());
        view.quorate = one["quorate"].get<bool>();
        std::vector<std::string> sends;
        if (is_turn_to_make_cluster_id(view)) {
            const ClusterIdState state = state_of(one["file"].get<std::string>());
            for (const Operation& change : changes_for_cluster_id(state, kContent)) {
                sends.emplace_back(std::holds_alternative<CreateFile>(change) ? "CREATE" : "WRITE");
            }
        }
        EXPECT_EQ(sends, one["sends"].get<std::vector<std::string>>()) << one["description"];
    }
}

TEST(ClusterIdTurn, TheMessagesAreThoseOfTheOriginal) {
    const auto vectors = test::load_vectors("cluster-id.json");
    const auto changes = changes_for_cluster_id(ClusterIdState::Missing, kContent);
    ASSERT_EQ(changes.size(), vectors["messages"].size());
    for (std::size_t i = 0; i < changes.size(); ++i) {
        const auto encoded = replication::encode_operation(changes[i]);
        const replication::NormalMessage message{encoded.subtype, 1700000100, i + 1, encoded.body};
        EXPECT_EQ(test::to_hex(replication::encode_message(message, 1)),
                  vectors["messages"][i]["message_hex"].get<std::string>());
    }
}

class ProvideClusterIdTest : public testing::Test {
protected:
    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
};

TEST_F(ProvideClusterIdTest, AFreshTreeIsAtVersion3) {
    take(provide_cluster_id(*store, 1700000100));
    const std::string content = test::content_of(*store, "cluster-id");
    EXPECT_TRUE(is_cluster_id(content));
    const Inode inode = test::inode_of(*store, "cluster-id");
    EXPECT_EQ(inode.writer, NodeId(0));
    EXPECT_EQ(inode.mtime, 1700000100U);
    EXPECT_EQ(take(store->read())->head().version, Version(3));
    take(provide_cluster_id(*store, 1700000200));
    EXPECT_EQ(test::content_of(*store, "cluster-id"), content) << "it stays";
    EXPECT_EQ(take(store->read())->head().version, Version(3));
}

TEST_F(ProvideClusterIdTest, WhatIsInvalidIsReplacedAndADirectoryStays) {
    test::apply_alone(*store, CreateFile{"cluster-id"});
    test::apply_alone(*store, WriteFile{"cluster-id", std::string(100, 'x'), 0, false});
    take(provide_cluster_id(*store, 1));
    EXPECT_TRUE(is_cluster_id(test::content_of(*store, "cluster-id")));
    test::apply_alone(*store, Delete{"cluster-id"});
    test::apply_alone(*store, MakeDirectory{"cluster-id"});
    const Status left = provide_cluster_id(*store, 1);
    ASSERT_FALSE(left);
    EXPECT_EQ(left.error().code, Errno::IsDirectory);
}

/// With the sequencer of local mode, which performs at once what the thread submits.
TEST_F(ProvideClusterIdTest, TheLowestNodeGivesTheClusterOne) {
    const auto sequencer = replication::make_local_sequencer(*store, [] { return 1700000000U; });
    std::promise<void> made;
    sequencer->observe_changes([&](const std::vector<store::Change>&) {
        if (take(look_at_cluster_id(*store)) == ClusterIdState::Valid) made.set_value();
    });
    const std::vector<NodeId> all{NodeId(2), NodeId(3)};
    replication::ClusterStatus status;
    for (const std::uint32_t id : {1U, 2U, 3U}) status.nodes.emplace_back().id = id;
    status.self = NodeId(2);
    status.quorate = true;
    status.configuration.state = replication::GroupState::InSync;
    status.configuration.members = {2, 3};
    const ClusterIdMaker maker(*store, *sequencer,
                               {.status = [status] { return status; },
                                .ring = [all] { return Result<std::vector<NodeId>>(all); }},
                               null_logger());
    EXPECT_EQ(made.get_future().wait_for(std::chrono::seconds(30)), std::future_status::ready);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
