// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/link_states.h"

#include <string>

#include <gtest/gtest.h>

#include "tests/support/fake_corosync.h"
#include "tests/support/store_directory.h"

namespace cfsgate::replication {
namespace {

using test::take;

TEST(LinkStatesTest, TheNamesOfLinksAreAskedForNowAndThen) {
    test::FakeCorosync corosync(1);
    const std::string second = "stats.knet.node2.link0.connected";
    const std::string third = "stats.knet.node3.link1.connected";
    corosync.set_keys({{second, 1U}, {"stats.knet.node2.link0.rx_total_packets", 7U}});
    LinkStates states;
    EXPECT_EQ(take(states.read()), (std::vector<LinkState>{{2, 0, true}}));
    corosync.set_keys({{second, 0U}, {third, 1U}});
    for (int i = 1; i < LinkStates::kReadingsOfOneList; ++i) {
        ASSERT_EQ(take(states.read()), (std::vector<LinkState>{{2, 0, false}})) << i;
    }
    EXPECT_EQ(take(states.read()).size(), 2U);
    // One that is gone has them asked for at once.
    corosync.set_keys({{third, 0U}});
    EXPECT_EQ(take(states.read()), (std::vector<LinkState>{{3, 1, false}}));
    corosync.set_keys({{second, 1U}, {third, 1U}});
    EXPECT_EQ(take(states.read()).size(), 2U);
}

TEST(LinkStatesTest, ALinkFailsWhenItStaysDownWhileItsNodeIsReachable) {
    test::FakeCorosync corosync(1);
    LinkStates states;
    const auto second_failed = [&](unsigned first, unsigned second, std::uint64_t version) {
        corosync.set_keys({{"stats.knet.node2.link0.connected", first},
                           {"stats.knet.node2.link1.connected", second},
                           {"totem.config_version", version}});
        const std::vector<LinkState> links = take(states.read());
        EXPECT_EQ(links.size(), 2U);
        return links.at(links.at(0).link == 1 ? 0 : 1).failed;
    };
    corosync.set_keys({{"stats.knet.node2.link0.connected", 1U}});
    EXPECT_EQ(take(states.read()).size(), 1U);
    EXPECT_FALSE(second_failed(0, 0, 1));
    EXPECT_FALSE(second_failed(0, 0, 1)) << "the node is off";
    EXPECT_FALSE(second_failed(1, 0, 1)) << "the node is starting";
    EXPECT_TRUE(second_failed(1, 0, 1));
    EXPECT_FALSE(second_failed(1, 0, 2)) << "the link may have a new address";
    EXPECT_FALSE(second_failed(1, 1, 2));
}

}  // namespace
}  // namespace cfsgate::replication
