// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/survey.h"

#include <string>

#include <gtest/gtest.h>

#include "clients/cluster/formats/cmap_dump.h"
#include "clients/cluster/plans/catch_up.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

std::string pair_at(std::uint64_t version) {
    return with_config_version(with_member(make_configuration(cluster()), second()).value(),
                               version)
        .value();
}

/// The corosync.conf that node1, which has version 2, fetches; empty if none.
std::string fetched(const Survey& survey) {
    const Plan plan = plan_catch_up("node1", {pair_at(2), ""}, survey);
    EXPECT_TRUE(plan.problems.empty());
    return plan.steps.empty() ? "" : plan.steps[0].action.as<WriteHostFile>()->content;
}

TEST(Survey, ARollbackWithoutQuorumIsNewerThanTheStoredText) {
    EXPECT_EQ(fetched({surveyed("n2", {pair_at(3), pair_at(4), 4})}), pair_at(4));
    EXPECT_EQ(fetched({surveyed("n2", {"", pair_at(4), 4})}), pair_at(4)) << "its daemon is down";
    EXPECT_EQ(fetched({surveyed("n2", {pair_at(3), "", 4})}), pair_at(3)) << "its file was edited";
    EXPECT_EQ(fetched({{"n2", "n2", fail(Errno::TimedOut, "no answer")}}), "");
}

TEST(Survey, AnUnstoredTextNeitherRemovesThisNodeNorOverridesAQuorum) {
    const std::string alone = without_member(pair_at(8), "node1").value();
    const Survey separated{surveyed("n2", {pair_at(3), alone, 9, true})};
    EXPECT_EQ(fetched(separated), pair_at(3));
    EXPECT_FALSE(is_removed("node1", {pair_at(2), ""}, separated));
    EXPECT_EQ(newest_first("node1", pair_at(2), separated).front().version, 9U);

    EXPECT_EQ(fetched({surveyed("n2", {pair_at(3), pair_at(4), 4}),
                       surveyed("n3", {pair_at(3), pair_at(3), 3, true})}),
              pair_at(3));
}

TEST(Survey, IgnoresAnotherCluster) {
    const std::string foreign = replaced(pair_at(9), "testcl", "other");
    const Survey survey{surveyed("n2", {foreign, foreign, 9}), surveyed("n3", {foreign, "", 9})};
    EXPECT_TRUE(newest_first("node1", pair_at(2), survey).empty());
}

TEST(CmapDump, AFileCountsAsLoadedOnlyWithTheValuesThatCorosyncHas) {
    const std::string text =
        "nodelist {\nnode {\nname: a\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n}\n"
        "totem {\nconfig_version: 4\ninterface {\nlinknumber: 1\nknet_link_priority: 5\n}\n}\n";
    const std::string dump =
        "totem.config_version (u64) = 4\ntotem.interface.1.knet_link_priority (u8) = 5\n"
        "nodelist.local_node_pos (u32) = 0\nnodelist.node.0.name (str) = a\n"
        "nodelist.node.0.nodeid (u32) = 1\nnodelist.node.0.ring0_addr (str) = 10.0.0.1\n";
    EXPECT_EQ(config_version_in_dump(dump), 4U);
    EXPECT_TRUE(is_loaded(text, dump));
    EXPECT_FALSE(is_loaded(replaced(text, "version: 4", "version: 5"), dump));
    EXPECT_FALSE(is_loaded(replaced(text, "10.0.0.1", "10.0.0.9"), dump));
    EXPECT_FALSE(is_loaded(replaced(text, "totem {", "totem {\ntoken: 1"), dump));
    EXPECT_FALSE(is_loaded(text, dump + "nodelist.node.1.nodeid (u32) = 2\n"));
    EXPECT_FALSE(is_loaded(text + "}\n", dump));
    EXPECT_FALSE(is_loaded(text, ""));
    EXPECT_FALSE(is_loaded("", ""));
}

}  // namespace
}  // namespace cfsgate::clients
