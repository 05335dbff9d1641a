// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/handle_tables.h"

#include <future>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replication/corosync/link_states.h"
#include "replication/corosync/quorum_source.h"
#include "tests/support/fake_corosync.h"

namespace cfsgate::replication {
namespace {

using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

class HandleTablesTest : public ::testing::Test {
protected:
    /// Sorts each later call that changes a table by whether it excludes other threads.
    void watch(std::mutex& table) {
        corosync.on_handle_change([this, &table](const std::string& function) {
            auto is_free = std::async(std::launch::async, [&table] {
                return std::unique_lock(table, std::try_to_lock).owns_lock();
            });
            (is_free.get() ? unlocked : locked).insert(function);
        });
    }

    test::FakeCorosync corosync{1};
    std::set<std::string> locked;
    std::set<std::string> unlocked;
};

TEST_F(HandleTablesTest, CmapHandlesChangeOnlyUnderTheLock) {
    corosync.set_keys({{"totem.cluster_name", "lab"}});
    watch(cmap_table_mutex);

    ASSERT_TRUE(LinkStates().read());  // it also connects a NodeList

    EXPECT_THAT(unlocked, IsEmpty());
    EXPECT_THAT(locked, UnorderedElementsAre("cmap_initialize", "cmap_initialize_map",
                                             "cmap_track_add", "cmap_finalize"));
}

TEST_F(HandleTablesTest, QuorumHandlesChangeOnlyUnderTheLock) {
    watch(quorum_table_mutex);

    ASSERT_TRUE(QuorumSource::connect([](bool, const std::vector<NodeId>&) {}));

    EXPECT_THAT(unlocked, IsEmpty());
    EXPECT_THAT(locked, UnorderedElementsAre("quorum_initialize", "quorum_finalize",
                                             "votequorum_initialize", "votequorum_finalize"));
}

}  // namespace
}  // namespace cfsgate::replication
