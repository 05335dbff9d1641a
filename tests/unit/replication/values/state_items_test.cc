// SPDX-License-Identifier: Apache-2.0
#include "replication/values/state_items.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "replication/values/values.h"

namespace cfsgate::replication {
namespace {

class ReconciledValuesTest : public testing::Test {
protected:
    ReconciledValuesTest() {
        for (Values* values : {&one, &two}) {
            values->set_nodes({{NodeId(1), "one"}, {NodeId(2), "two"}, {NodeId(3), "three"}});
        }
    }
    void reconcile() {
        const std::vector<SharedState> states{{{first}, one.items(view, first)},
                                              {{second}, two.items(view, second)}};
        one.merge(states, first);
        two.merge(states, second);
    }
    static void tell(Values& values, std::uint32_t node, std::string key, const std::string& text) {
        key.resize(256);
        values.receive({Values::kSetValue, key + text, Member{NodeId(node), 7}, 0, false});
    }

    const Member first{NodeId(1), 7};
    const Member second{NodeId(2), 7};
    const View view{{first, second}};
    Values one{"one", "", [] { return 1700000000U; }};
    Values two{"two", "", [] { return 1700000001U; }};
};

TEST_F(ReconciledValuesTest, EachNodeDecidesItsOwnValues) {
    ASSERT_TRUE(one.set("key", "new"));
    tell(two, 1, "key", "old");
    reconcile();
    EXPECT_EQ(two.get("one", "key").value(), "new");
    EXPECT_EQ(one.get("", "key").value(), "new");
}

TEST_F(ReconciledValuesTest, TheValuesOfAnEarlierDaemonStayOnTheOthers) {
    tell(two, 1, "kv/cpuflags-kvm", "aes");
    reconcile();
    EXPECT_EQ(two.get("one", "kv/cpuflags-kvm").value_or(""), "aes");
    EXPECT_TRUE(std::ranges::is_permutation(one.items(view, first), two.items(view, second)));
}

TEST_F(ReconciledValuesTest, ADeletionThatWasNotSentFollows) {
    tell(two, 1, "key", "value");
    one.withdraw("key");
    std::vector<SubmitValue> sent;
    one.connect([&](SubmitValue message) { sent.push_back(std::move(message)); });
    reconcile();
    ASSERT_EQ(sent.size(), 1U);
    two.receive({sent[0].subtype, sent[0].body, first, 0, false});
    EXPECT_FALSE(two.get("one", "key"));
}

TEST_F(ReconciledValuesTest, AnUnchangedValueKeepsItsVersion) {
    ASSERT_TRUE(one.set("key", "same"));
    reconcile();
    const auto versions = two.versions();
    reconcile();
    EXPECT_EQ(two.versions(), versions);
}

TEST_F(ReconciledValuesTest, AfterwardsNothingDiffers) {
    ASSERT_TRUE(two.set("key", "value"));
    one.report({6, "root", "test", "from one", 1});
    tell(one, 3, "key", "of an offline node");
    reconcile();
    Items items = one.items(view, first);
    EXPECT_TRUE(std::ranges::is_permutation(items, two.items(view, second)));
    EXPECT_EQ(two.log().newest(10).size(), 3U);
    EXPECT_TRUE(one.get("three", "key"));
}

TEST_F(ReconciledValuesTest, AMalformedStateChangesNothing) {
    tell(two, 1, "key", "value");
    two.merge({{{first}, {"V?"}}, {{second}, two.items(view, second)}}, second);
    EXPECT_EQ(two.malformed(), 1U);
    EXPECT_TRUE(two.get("one", "key"));
    EXPECT_EQ(two.log().newest(10).size(), 1U);
}

}  // namespace
}  // namespace cfsgate::replication
