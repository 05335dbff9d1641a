// SPDX-License-Identifier: Apache-2.0
// The lineage includes the journal's records after its file. Reading only those changes no result.
#include <gtest/gtest.h>

#include "store/files/segment.h"
#include "tests/support/bytes_read.h"
#include "tests/support/vectors.h"
#include "tests/unit/replication/lineage/replica.h"

namespace cfsgate::replication {
namespace {

/// The second segment of n1 has 1 MiB of heartbeats. A save follows its lineage file.
class LaterChangesTest : public ReplicaTest {
protected:
    LaterChangesTest() {
        n1.keeper.reset();
        n1.store.reset();
        n1.directory.options.segment_bytes = 2U << 20U;
        n1.store = n1.directory.open();
        n1.start();
        sync({&n1, &n2});
        apply(MakeDirectory{"ha"});
        beat(4);
        save("b", "secret");
        beat(30);
        sync({&n1, &n2});
        save("b", "new");
    }
    void beat(int count) {
        for (int i = 0; i < count; ++i) save("ha/manager_status", std::string(35000, 'h'));
    }
    Epoch loaded() const {
        return test::take(load_lineage(n1.directory.path(), *n1.store)).lineage.epochs.back();
    }
    /// The keeper has seen each change as it was applied, and has not read the journal.
    void expect_keepers_epoch() { EXPECT_EQ(loaded(), n1.claim().lineage.epochs.back()); }
};

TEST_F(LaterChangesTest, EarlierRecordsAreNotRead) {
    EXPECT_LT(test::bytes_read_by([&] { loaded(); }), 256U << 10U);
    expect_keepers_epoch();
}

TEST_F(LaterChangesTest, TheyAreFoundAfterAPurge) {
    test::take(n1.store->purge_history("b"));
    beat(1);
    expect_keepers_epoch();
}

TEST_F(LaterChangesTest, TheyAreFoundAcrossSegments) {
    beat(40);
    EXPECT_EQ(n1.directory.files("journal.").size(), 3U);
    expect_keepers_epoch();
}

TEST_F(LaterChangesTest, TheyAreFoundAfterAStateTransfer) {
    sync({&n2, &n3});
    save("a", "missed");
    EXPECT_NE(sync({&n1, &n2, &n3}), &n1);
    save("a", "seen");
    beat(3);
    expect_keepers_epoch();
}

TEST_F(LaterChangesTest, DamagedOnesCountAsAChange) {
    save("ha/manager_status", "to be damaged");
    beat(6);
    EXPECT_LT(loaded().last_change, n1.version());
    const std::string path = store::segment_path(n1.directory.path(), 2);
    std::string bytes = test::read_file(path);
    bytes.at(bytes.find("to be damaged")) = 'x';
    test::write_file(path, bytes);
    Epoch expected = n1.claim().lineage.epochs.back();
    expected.last_change = n1.version();
    EXPECT_EQ(loaded(), expected);
}

}  // namespace
}  // namespace cfsgate::replication
