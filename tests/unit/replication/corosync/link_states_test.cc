// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/link_states.h"

#include <map>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "tests/support/fake_corosync.h"
#include "tests/support/store_directory.h"

namespace cfsgate::replication {
namespace {

using test::take;

/// Adds a configuration with the nodes 2 and 3.
void set_links(test::FakeCorosync& corosync, std::map<std::string, test::FakeCorosync::Value> keys,
               bool is_reload) {
    keys.insert({{"totem.cluster_name", std::string("lab")},
                 {"nodelist.node.0.nodeid", 2U},
                 {"nodelist.node.0.name", std::string("n2")},
                 {"nodelist.node.1.nodeid", 3U},
                 {"nodelist.node.1.name", std::string("n3")}});
    corosync.set_keys(std::move(keys), is_reload);
}

TEST(LinkStatesTest, LinksAreListedAgainWhenTheConfigurationChanges) {
    test::FakeCorosync corosync(1);
    const std::string second = "stats.knet.node2.link0.connected";
    const std::string third = "stats.knet.node3.link7.connected";
    set_links(corosync, {{second, 1U}}, false);
    LinkStates states;
    EXPECT_EQ(take(states.read()), (std::vector<LinkState>{{2, 0, true}}));
    set_links(corosync, {{second, 0U}, {third, 1U}}, false);
    EXPECT_EQ(take(states.read()), (std::vector<LinkState>{{2, 0, false}}));
    set_links(corosync, {{third, 1U}}, true);
    EXPECT_EQ(take(states.read()), (std::vector<LinkState>{{3, 7, true}}));
}

TEST(LinkStatesTest, ALinkFailsWhenItStaysDownWhileItsNodeIsReachable) {
    test::FakeCorosync corosync(1);
    LinkStates states;
    const auto second_failed = [&](unsigned first, unsigned second, bool is_reload = false) {
        set_links(corosync,
                  {{"stats.knet.node2.link0.connected", first},
                   {"stats.knet.node2.link1.connected", second}},
                  is_reload);
        return take(states.read()).at(1).failed;
    };
    EXPECT_FALSE(second_failed(0, 0));
    EXPECT_FALSE(second_failed(0, 0)) << "the node is off";
    EXPECT_FALSE(second_failed(1, 0)) << "the node is starting";
    EXPECT_TRUE(second_failed(1, 0));
    EXPECT_FALSE(second_failed(1, 0, true)) << "the link may have a new address";
    EXPECT_FALSE(second_failed(1, 1));
}

}  // namespace
}  // namespace cfsgate::replication
