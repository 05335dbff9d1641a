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
    ASSERT_TRUE(one.set("kept", "new"));
    tell(two, 1, "kept", "old");
    tell(two, 1, "of an earlier daemon", "x");
    reconcile();
    EXPECT_EQ(two.get("one", "kept").value(), "new");
    EXPECT_FALSE(two.get("one", "of an earlier daemon"));
    EXPECT_FALSE(one.get("", "of an earlier daemon"));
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
