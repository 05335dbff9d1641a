// SPDX-License-Identifier: Apache-2.0
#include "replication/core/reconciliation.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <utility>

#include <gtest/gtest.h>

#include "tests/support/prng.h"
#include "tests/unit/replication/core/members.h"

namespace cfsgate::replication {
namespace {

Items numbered_items(std::size_t count, test::Prng& prng) {
    Items items;
    for (std::size_t i = 0; i < count; ++i) {
        items.push_back(std::to_string(prng.next()) + "/" + std::to_string(prng.next()));
    }
    return items;
}

Items with_changes(Items items, std::size_t count, test::Prng& prng) {
    for (std::size_t i = 0; i < count; ++i) {
        if (!items.empty() && !prng.one_in(3)) {
            std::swap(items[prng.below(items.size())], items.back());
            items.pop_back();
        }
        if (!prng.one_in(3)) items.push_back(numbered_items(1, prng).front());
    }
    return items;
}

Items sorted_items(Items items) {
    std::ranges::sort(items);
    return items;
}

/// Members 1 to N. Each one's messages keep their order, and all receive one order.
struct ReconcilingGroup {
    explicit ReconcilingGroup(const std::vector<Items>& states) : outboxes(states.size()) {
        std::vector<Member> members;
        for (std::uint32_t id = 1; id <= states.size(); ++id) members.push_back(member(id));
        for (std::size_t i = 0; i < states.size(); ++i) {
            outboxes[i].push_back(all.emplace_back(members[i], View(members)).offer(states[i]));
        }
    }

    /// Returns the number of members that have failed, at the first message with which any does.
    std::size_t run(test::Prng& prng, const std::function<void(std::string&)>& tamper = {}) {
        while (!std::ranges::all_of(outboxes, &std::deque<std::string>::empty)) {
            const std::size_t sender = prng.below(all.size());
            if (outboxes[sender].empty()) continue;
            std::string message = std::move(outboxes[sender].front());
            outboxes[sender].pop_front();
            if (tamper) tamper(message);
            bytes += message.size();
            largest = std::max(largest, message.size());
            std::size_t failed = 0;
            for (std::size_t i = 0; i < all.size(); ++i) {
                auto replies = all[i].receive(member(std::uint32_t(sender + 1)), message);
                if (!replies) ++failed;
                for (auto& reply : replies.value_or(Items())) outboxes[i].push_back(reply);
            }
            if (failed > 0) return failed;
        }
        return 0;
    }

    void expect_all_to_know(const std::vector<Items>& states) {
        for (Reconciliation& one : all) {
            ASSERT_TRUE(one.awaited().empty());
            std::size_t known = 0;
            for (const SharedState& state : one.take_states()) {
                for (const Member& who : state.members) {
                    ASSERT_EQ(sorted_items(state.items),
                              sorted_items(states[who.node.value() - 1]));
                    ++known;
                }
            }
            ASSERT_EQ(known, states.size());
        }
    }

    std::vector<Reconciliation> all;
    std::vector<std::deque<std::string>> outboxes;
    std::size_t bytes = 0;
    std::size_t largest = 0;
};

std::vector<Items> similar_states(test::Prng& prng) {
    const std::vector<std::size_t> sizes{0, 1, 5, 70, 300};
    std::vector<Items> states{numbered_items(prng.pick(sizes), prng)};
    for (std::size_t others = prng.below(5); others > 0; --others) {
        Items items = with_changes(prng.pick(states), prng.one_in(2) ? 0 : prng.below(30), prng);
        if (prng.one_in(10)) items.clear();
        if (prng.one_in(10) && !items.empty()) items.push_back(items.front());
        states.push_back(std::move(items));
    }
    return states;
}

TEST(ReconciliationTest, EveryMemberLearnsEveryState) {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        SCOPED_TRACE(seed);
        test::Prng prng(seed);
        const std::vector<Items> states = similar_states(prng);
        ReconcilingGroup group(states);
        ASSERT_EQ(group.run(prng), 0U);
        group.expect_all_to_know(states);
    }
}

TEST(ReconciliationTest, AfterACorruptMessageAllFailTogetherOrAllAreRight) {
    std::size_t failures = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        SCOPED_TRACE(seed);
        test::Prng prng(seed);
        const std::vector<Items> states = similar_states(prng);
        ReconcilingGroup group(states);
        const std::size_t failed = group.run(prng, [&](std::string& message) {
            // Byte 1 of a list of items says whether more follow; a wrong value causes a timeout.
            if (message[0] == 0 || message.size() < 3 || !prng.one_in(3)) return;
            if (prng.one_in(3)) return message.resize(prng.below(message.size()));
            message[2 + prng.below(message.size() - 2)] ^= 4;
        });
        if (failed == 0) group.expect_all_to_know(states);
        ASSERT_TRUE(failed == 0 || failed == states.size());
        failures += failed > 0 ? 1 : 0;
    }
    EXPECT_GT(failures, 50U);
}

TEST(ReconciliationTest, ADifferenceThatTheChecksumsHideFailsOnAllMembers) {
    test::Prng prng(1);
    const Items items = numbered_items(50, prng);
    ReconcilingGroup group({items, items, with_changes(items, 3, prng)});
    const auto hide = [](std::string& message) {
        if (message[0] == 1) std::fill(message.begin() + 1, message.end(), '\0');
    };
    EXPECT_EQ(group.run(prng, hide), 3U);
}

TEST(ReconciliationTest, TheCostFollowsTheDifference) {
    test::Prng prng(1);
    const auto cost = [&](std::size_t count, std::size_t changes) {
        const Items items = numbered_items(count, prng);
        ReconcilingGroup group({items, items, with_changes(items, changes, prng)});
        EXPECT_EQ(group.run(prng), 0U);
        return group.bytes;
    };
    EXPECT_EQ(cost(10, 0), cost(10'000, 0));
    EXPECT_LT(cost(10'000, 2), 4'000U);
    EXPECT_LT(cost(10'000, 100), 60'000U);
}

TEST(ReconciliationTest, ALargeStateIsSentInPieces) {
    test::Prng prng(1);
    Items large(160, std::string(32'768, '\0'));
    for (std::string& item : large) {
        for (std::size_t at = 0; at < item.size(); at += 64) item[at] = char(prng.next());
    }
    ReconcilingGroup group({large, {}});
    ASSERT_EQ(group.run(prng), 0U);
    group.expect_all_to_know({large, {}});
    EXPECT_LT(group.largest, group.bytes / 5);
}

TEST(ReconciliationTest, AnOwnSummaryOfAnotherStateIsRefused) {
    const View view({member(1), member(2)});
    const std::string earlier = Reconciliation(member(1), view).offer({"earlier"});
    Reconciliation unread(member(1), view);
    EXPECT_EQ(unread.receive(member(1), earlier).error().code, Errno::Invalid);
    Reconciliation changed(member(1), view);
    changed.offer({"later"});
    EXPECT_EQ(changed.receive(member(1), earlier).error().code, Errno::Invalid);
}

}  // namespace
}  // namespace cfsgate::replication
