// SPDX-License-Identifier: Apache-2.0
// Saves without a net effect neither win a state sync nor become a fork, but a revert is a save.
#include <gtest/gtest.h>

#include "store/files/notices.h"
#include "tests/unit/replication/lineage/replica.h"

namespace cfsgate::replication {
namespace {

class NetEffectTest : public ReplicaTest {
protected:
    /// As a backup job sets and removes a guest's lock.
    void run_backup() {
        save("a", "locked");
        save("a", "old");
    }
    void beat(int count) {
        for (int number = 0; number < count; ++number) save("authkey.pub", std::to_string(number));
    }
    void expect_no_report() const {
        for (const Replica* const one : {&n1, &n2, &n3}) {
            EXPECT_TRUE(one->forked_paths().empty());
            EXPECT_TRUE(test::take(store::list_notices(one->directory.path())).empty());
            EXPECT_TRUE(one->directory.files("named.").empty());
        }
    }
    /// Node 2 keeps a save that node 1 then undoes. Node 3 has neither, but holds the HA locks.
    void undo_a_save_without_node_2() {
        sync({&n1, &n2});
        save("a", "undone");
        sync({&n1}, Basis::Forced);
        save("a", "old");
        sync({&n3}, Basis::Forced);
        beat(9);
        n3.activity.holds_locks = true;
    }
};

TEST_F(NetEffectTest, ABackupOnARunningMajorityDoesNotDisplaceASurvivor) {
    sync({&n3}, Basis::Forced);
    save("b", "survivor");
    beat(9);
    sync({&n1, &n2});
    run_backup();
    n1.activity = n2.activity = {true, true};
    const std::uint64_t number = n1.claim().rank.value().number;
    EXPECT_EQ(sync({&n1, &n3}, Basis::Majority), &n3);
    EXPECT_GT(n3.claim().rank.value().number, number);
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n1);
    expect_no_report();
}

TEST_F(NetEffectTest, ANodeThatOnlyRanABackupGivesWayAfterARestart) {
    sync({&n3}, Basis::Forced);
    run_backup();
    beat(9);
    n3.start();
    sync({&n2}, Basis::Forced);
    save("b", "saved");
    EXPECT_EQ(sync({&n2, &n3}), &n2);
    expect_no_report();
}

TEST_F(NetEffectTest, EqualConfigurationsLeaveTheChoiceToTheVersion) {
    sync({&n1, &n2});
    save("c", "both");
    n1.activity = n2.activity = {false, true};
    sync({&n3}, Basis::Forced);
    save("c", "both");
    beat(9);
    n3.activity.holds_locks = true;
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n3);
    expect_no_report();
}

TEST_F(NetEffectTest, AConfirmedRevertOfASharedSaveIsProtected) {
    sync({&n1, &n2, &n3});
    save("a", "mistake");
    sync({&n1, &n2});
    save("a", "old");
    sync({&n3}, Basis::Forced);
    beat(9);
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n1);
    EXPECT_EQ(test::content_of(*n3.store, "a"), "old");
    expect_no_report();
}

TEST_F(NetEffectTest, ABootingNodeDoesNotMoveAGuestOfASideThatIsInUse) {
    for (const char* const directory :
         {"nodes", "nodes/n1", "nodes/n1/lxc", "nodes/n3", "nodes/n3/lxc"})
        apply(MakeDirectory{directory});
    save("nodes/n1/lxc/100.conf", "onboot: 1");
    sync({&n3}, Basis::Forced);
    apply(Rename{"nodes/n1/lxc/100.conf", "nodes/n3/lxc/100.conf"});
    EXPECT_TRUE(n3.claim().lineage.epochs.back().has_moved_guest);
    n3.start();
    sync({&n1, &n2});
    beat(9);
    n1.activity.has_served = true;
    EXPECT_EQ(sync({&n1, &n3}), &n1);
    EXPECT_EQ(n3.forked_paths().size(), 2U);
}

TEST_F(NetEffectTest, AnUndoneSaveDoesNotReturnWithALateNode) {
    undo_a_save_without_node_2();
    ASSERT_EQ(sync({&n1, &n3}), &n3);
    n3.activity = {};
    sync({&n1, &n2, &n3});
    EXPECT_EQ(test::content_of(*n2.store, "a"), "old");
}

TEST_F(NetEffectTest, AnUndoneSaveDoesNotReturnBesideItsRevert) {
    undo_a_save_without_node_2();
    n2.activity.holds_locks = true;
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n3);
}

}  // namespace
}  // namespace cfsgate::replication
