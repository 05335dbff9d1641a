// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "replication/lineage/ancestor.h"
#include "store/files/notices.h"
#include "tests/unit/replication/lineage/replica.h"

namespace cfsgate::replication {
namespace {

class ForkFinderTest : public ReplicaTest {
protected:
    /// Nodes 1 and 2 change `a` without node 3, and serve.
    void continue_without_node_3() {
        sync({&n1, &n2});
        save("a", "majority");
        n1.activity = n2.activity = {true, true};
    }
    /// Returns what node 3 reports after it has lost.
    ChangedPaths rejoin() {
        EXPECT_NE(sync({&n1, &n2, &n3}), &n3);
        EXPECT_EQ(n3.state().state, n1.state().state);
        EXPECT_TRUE(n1.forked_paths().empty());
        return n3.forked_paths();
    }
    static std::vector<store::Notice> notices_of(const Replica& one) {
        return test::take(store::list_notices(one.directory.path()));
    }

    const Fingerprint old = Sha256::of("old");
};

TEST_F(ForkFinderTest, ANodeThatIsOnlyBehindReportsNothing) {
    continue_without_node_3();
    apply(Delete{"b"});
    EXPECT_TRUE(rejoin().empty());
    EXPECT_TRUE(notices_of(n3).empty());
    EXPECT_EQ(n3.claim().lineage.last_change(), n1.version());
}

TEST_F(ForkFinderTest, UnchangedSavesAndRoutineFilesAreNotAFork) {
    const Version last = n3.version();
    sync({&n3}, Basis::Forced);
    save("a", "old");
    save("authkey.pub", "rotated");
    EXPECT_EQ(n3.claim().lineage.last_change(), last);
    continue_without_node_3();
    EXPECT_TRUE(rejoin().empty());
}

TEST_F(ForkFinderTest, OwnChangesAreKeptWithTheirAncestor) {
    sync({&n3}, Basis::Forced);
    apply(Delete{"b"});
    save("c", "new");
    save("d", "both");
    continue_without_node_3();
    save("d", "both");
    EXPECT_EQ(rejoin(), (ChangedPaths{{"b", old}, {"c", std::nullopt}}));
    const Fork fork = test::take(list_forks(n3.directory.path())).at(0);
    EXPECT_EQ(n3.directory.files("named." + fork.snapshot()).size(), 1U);
}

TEST_F(ForkFinderTest, TheForkOfAFailedTakeoverIsWithdrawnIfTheNextWinnerHasItsChanges) {
    sync({&n3}, Basis::Forced);
    save("c", "new");
    sync({&n2}, Basis::Forced);
    save("a", "other");
    save("a", "for the higher version");
    n3.fails_takeovers = true;
    EXPECT_EQ(sync({&n2, &n3}), &n2);
    EXPECT_EQ(n3.forked_paths(), (ChangedPaths{{"c", std::nullopt}}));
    n3.fails_takeovers = false;
    n3.start();
    EXPECT_EQ(sync({&n1, &n3}), &n3);
    EXPECT_TRUE(n3.forked_paths().empty());
}

TEST_F(ForkFinderTest, AnUnacknowledgedLastChangeIsAFork) {
    OrderedChange last;
    last.what = {Operation(Delete{"b"}), n3.self, 1700000000, {}, false};
    n3.perform(std::move(last));
    continue_without_node_3();
    EXPECT_EQ(rejoin(), (ChangedPaths{{"b", old}}));
}

TEST_F(ForkFinderTest, WithoutAnAncestorEveryDifferenceIsAConflict) {
    n3.lose_lineage();
    sync({&n3}, Basis::Forced);
    save("c", "new");
    continue_without_node_3();
    EXPECT_EQ(rejoin(),
              (ChangedPaths{{"a", store::kUnknownAncestor}, {"c", store::kUnknownAncestor}}));
}

TEST_F(ForkFinderTest, ALostLineageWithEqualConfigurationReportsNothing) {
    n3.lose_lineage();
    sync({&n1, &n2});
    save("authkey.pub", "rotated");
    EXPECT_TRUE(rejoin().empty());
}

TEST_F(ForkFinderTest, TheAncestorFileOutlastsHistory) {
    const Version common = n3.version();
    sync({&n3}, Basis::Forced);
    save("a", "forced");
    n3.start();
    sync({&n3}, Basis::Forced);
    save("b", "forced");

    const test::TempDirectory without_history;
    const auto find = [&](Version version) {
        return find_ancestor(without_history.path(), n3.claim().lineage, version, {});
    };
    EXPECT_FALSE(find(common));
    std::filesystem::copy(n3.directory.file(kAncestorFileName), without_history.path());
    EXPECT_EQ(find(common),
              (Fingerprints{{"a", old}, {"a.tmp.123", Sha256::of("forced")}, {"b", old}}));
    EXPECT_FALSE(find(n3.version()));
}

TEST_F(ForkFinderTest, TheAncestorFileIsKeptOnlyWithoutAMajority) {
    EXPECT_FALSE(n1.has_file(kAncestorFileName));
    for (Replica* const one : {&n2, &n3}) {
        sync({one}, Basis::Forced);
        save("a", "forced");
        EXPECT_TRUE(one->has_file(kAncestorFileName));
    }
    sync({&n2, &n3});
    EXPECT_FALSE(n2.has_file(kAncestorFileName));
    EXPECT_FALSE(n3.has_file(kAncestorFileName));
}

TEST_F(ForkFinderTest, AnEmptiedStoreReportsOnlyWhatItHasCreated) {
    Replica emptied(2);
    Replica edited(3);
    sync({&edited}, Basis::Forced);
    for (const char* const content : {"1", "2", "3"}) save("c", content);
    edited.activity = {true, false};
    EXPECT_EQ(sync({&n1, &emptied, &edited}), &n1);
    EXPECT_TRUE(emptied.forked_paths().empty());
    EXPECT_EQ(edited.forked_paths(), (ChangedPaths{{"c", std::nullopt}}));
}

TEST_F(ForkFinderTest, SavesUnderForcedQuorumAreAdoptedWithoutAReport) {
    sync({&n3}, Basis::Forced);
    save("a", "forced");
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n3);
    EXPECT_TRUE(n1.forked_paths().empty());
    EXPECT_TRUE(notices_of(n1).empty());
    EXPECT_TRUE(n1.directory.files("named.").empty());
}

TEST_F(ForkFinderTest, AdoptedLocalEditsAreAnnouncedWithTheSnapshotThatUndoesThem) {
    sync({&n3}, Basis::Local);
    save("a", "repaired");
    EXPECT_EQ(sync({&n1, &n2, &n3}), &n3);
    EXPECT_TRUE(n1.forked_paths().empty());
    EXPECT_TRUE(notices_of(n3).empty());
    const store::Notice notice = notices_of(n1).at(0);
    EXPECT_EQ(notice.kind, "edits-adopted");
    EXPECT_NE(notice.message.find("node 3 made in local mode"), std::string::npos);
    EXPECT_EQ(n1.directory.files("named." + notice.location.substr(1)).size(), 1U);
}

TEST_F(ForkFinderTest, ANodeBehindOlderMembersReportsNothingAndLosesItsRank) {
    n1.downgrade();
    n2.downgrade();
    continue_without_node_3();
    apply(Delete{"b"});
    EXPECT_TRUE(rejoin().empty());
    EXPECT_FALSE(n3.claim().rank);
}

TEST_F(ForkFinderTest, ForcedChangesThatOlderMembersLackAreAFork) {
    sync({&n3}, Basis::Forced);
    save("b", "forced");
    n1.downgrade();
    n2.downgrade();
    continue_without_node_3();
    save("c", "a higher version");
    EXPECT_EQ(rejoin(), (ChangedPaths{{"b", old}}));
}

TEST_F(ForkFinderTest, OnlyAnHaLockAndAChangedFileCountAsUse) {
    const auto class_of = [this](const Operation& operation) {
        return classify_change(*test::take(n1.store->read()), operation);
    };
    EXPECT_EQ(class_of(MakeDirectory{"priv/lock/ha_manager_lock"}), ChangeClass::HaLock);
    EXPECT_EQ(class_of(SetMtime{"priv/lock/ha_manager_lock", 1}), ChangeClass::HaLock);
    EXPECT_EQ(class_of(SetMtime{"priv/lock/ha_manager_lock", 0}), ChangeClass::Routine);
    EXPECT_EQ(class_of(MakeDirectory{"priv/lock/file-user_cfg"}), ChangeClass::Routine);
    EXPECT_EQ(class_of(WriteFile{"a", "old", 0, true}), ChangeClass::Routine);
    EXPECT_EQ(class_of(WriteFile{"a", "old", 3, false}), ChangeClass::Configuration);
    EXPECT_EQ(class_of(Rename{"a", "b"}), ChangeClass::Configuration);
    EXPECT_EQ(class_of(Rename{"a", "a.tmp.123"}), ChangeClass::Configuration);
}

}  // namespace
}  // namespace cfsgate::replication
