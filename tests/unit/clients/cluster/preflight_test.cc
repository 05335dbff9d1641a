// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/preflight.h"

#include <gtest/gtest.h>

#include "clients/cluster/plans/join.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

TEST(Preflight, TellsOfSpaceAndTimeoutsBeforeAnythingIsChanged) {
    ClusterState host = host_alone("node3", "10.0.0.3");
    NewMember wanted{"node3", {}, 1, {{0, {"10.0.0.3"}}}};
    const std::string cluster = recorded("after-addnode.conf");
    EXPECT_EQ(problems(plan_join(host, peer(cluster), wanted)), Texts());
    host.local.free_bytes = 255ULL << 20;
    EXPECT_EQ(problems(plan_join(host, peer(cluster), wanted)), Texts{"space"});
    host.local.free_bytes = 256ULL << 20;
    const std::string slow =
        replaced(cluster, "token_coefficient: 125", "token_coefficient: 20000");
    EXPECT_EQ(problems(plan_join(host, peer(slow), wanted)), Texts{"timeouts"});
}

TEST(Preflight, TellsOfLinksThatCarryOtherTraffic) {
    JoinContact member = peer(recorded("after-addnode.conf"));
    const Links links{{0, {"10.0.0.3"}}, {1, {"10.1.0.3"}}};
    EXPECT_EQ(notes_on_shared_links(member, links), Texts());
    member.info.datacenter = "migration: type=secure,network=10.1.0.0/24\n";
    member.ways_to_storages = {{"backups", "10.0.0.3"}, {"far", "192.0.2.3"}};
    const Texts notes = notes_on_shared_links(member, links);
    ASSERT_EQ(notes.size(), 2U);
    EXPECT_TRUE(notes[0].starts_with("link 0 shares its network with the storage backups"));
    EXPECT_TRUE(notes[1].starts_with("link 1 shares its network with migrations"));
}

TEST(Preflight, AJoinNamesTheFilesThatItReplaces) {
    ClusterState host = host_alone("node3", "10.0.0.3");
    host.files = {"datacenter.cfg", "storage.cfg"};
    const Texts made = steps(plan_join(host, peer(recorded("after-addnode.conf")),
                                       {"node3", {}, 1, {{0, {"10.0.0.3"}}}}));
    const std::string text = "move the local store aside, including datacenter.cfg, storage.cfg";
    EXPECT_EQ(std::count(made.begin(), made.end(), text), 1);
}

}  // namespace
}  // namespace cfsgate::clients
