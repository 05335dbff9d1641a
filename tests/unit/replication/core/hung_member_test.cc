// SPDX-License-Identifier: Apache-2.0
// A group of real machines, some of whose members stay in the view but send nothing.
#include <gtest/gtest.h>

#include "tests/unit/replication/core/members.h"
#include "tests/unit/replication/core/store_node.h"

namespace cfsgate::replication {
namespace {

/// The parameter is the hung node, of three.
class HungMemberTest : public testing::TestWithParam<std::uint32_t> {
protected:
    /// The others have been through an established epoch, and have lost and regained quorum.
    HungMemberTest() {
        const Voters voters{{NodeId(1), 1}, {NodeId(2), 1}, {NodeId(3), 1}};
        for (const std::uint32_t number : {1U, 2U, 3U}) {
            if (number == GetParam()) continue;
            StoreNode& node = *nodes.emplace_back(std::make_unique<StoreNode>(member(number)));
            node.claim.rank = Rank{.founding = 7, .number = 1, .voters = voters};
            node.claim.promise = {7, 1};
            node.step(EpochEvent(ElectorateChanged{{.voters = voters}}));
        }
        tell_all(QuorumChanged{false});
        tell_all(QuorumChanged{true});
        tell_all(RingChanged{{NodeId(1), NodeId(2), NodeId(3)}});
    }
    void tell_all(const Event& event) {
        for (const auto& node : nodes) node->step(event);
    }
    void deliver_all() {
        for (bool is_busy = true; std::exchange(is_busy, false);) {
            for (const auto& node : nodes) {
                for (const std::string& bytes : std::exchange(node->outbox, {})) {
                    tell_all(Delivered{node->self(), bytes});
                    is_busy = true;
                }
            }
        }
    }
    /// From the view on; the daemon ticks once a second. None if they still wait after a minute.
    std::optional<std::uint64_t> seconds_until_writable() {
        tell_all(ViewChanged{{member(1), member(2), member(3)}, true});
        deliver_all();
        for (std::uint64_t seconds = 1; seconds <= 60; ++seconds) {
            tell_all(TimePassed{seconds * 1000});
            deliver_all();
            if (nodes[0]->machine.can_send() && nodes[1]->machine.can_send()) return seconds;
        }
        return {};
    }

    std::vector<std::unique_ptr<StoreNode>> nodes;
};

INSTANTIATE_TEST_SUITE_P(Node, HungMemberTest, testing::Values(1U, 2U, 3U));

TEST_P(HungMemberTest, AMajorityContinuesWithinTenSeconds) {
    nodes[1]->put(CreateFile{"newer"}, {NodeId(1), 1});
    EXPECT_LE(seconds_until_writable().value(), 10U);
    EXPECT_TRUE(test::exists_in(nodes[0]->store(), "newer"));
    for (const auto& node : nodes) EXPECT_EQ(node->left_out, std::vector{member(GetParam())});
}

/// The hung member may be the only one that still has an acknowledged change.
TEST_P(HungMemberTest, AnEmptiedStoreDoesNotCompleteThatMajority) {
    nodes[1]->claim = {};
    EXPECT_FALSE(seconds_until_writable());
}

}  // namespace
}  // namespace cfsgate::replication
