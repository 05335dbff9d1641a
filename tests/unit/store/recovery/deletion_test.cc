// SPDX-License-Identifier: Apache-2.0
// Segments and snapshots are deleted only if the rest still rebuilds the current state.
#include "store/recovery/deletion.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "store/history/history.h"
#include "store/rescue/salvage.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::take;

class DeletionTest : public testing::Test {
protected:
    DeletionTest() {
        directory.options.segment_bytes = 8192;
        store = directory.open();
        EXPECT_EQ(test::result_of(*store, CreateFile{"f"}), 0);
        fill(12);
        snapshot = take(store->past().write_snapshot());
        fill(12);
        source = {directory.path(), take(read_state_file(directory.path())).ids, true};
    }
    void fill(int count) const {
        for (int i = 0; i < count; ++i) {
            EXPECT_GT(test::result_of(*store, WriteFile{"f", std::string(1500, 'x'), 0, true}), 0);
        }
    }
    void corrupt(const std::string& name) const {
        std::string bytes = test::read_file(directory.file(name));
        bytes.at(100) ^= 1;
        test::write_file(directory.file(name), bytes);
    }
    Result<DeletionResult> propose(const DeletionProposal& proposal) const {
        return delete_history_files(source, store->journal_status().appended, proposal);
    }
    void expect_rejected(const DeletionProposal& proposal, Errno code) const {
        const auto before = take(history_files(directory.path()));
        const auto result = propose(proposal);
        ASSERT_FALSE(result);
        EXPECT_EQ(result.error().code, code) << result.error().detail;
        EXPECT_EQ(take(history_files(directory.path())), before);
    }

    test::StoreDirectory directory;
    std::unique_ptr<Store> store;
    std::string snapshot;
    PastSource source;
};

TEST_F(DeletionTest, DeletesOnlyWhatARebuildDoesNotNeed) {
    expect_rejected({.segments = {1, 2, 3}}, Errno::Corrupt);
    expect_rejected({.snapshots = {snapshot}, .segments = {1}}, Errno::Corrupt);
    expect_rejected({.segments = {2}}, Errno::Invalid);
    expect_rejected({.segments = take(segment_numbers(directory.path()))}, Errno::Invalid);
    EXPECT_EQ(take(propose({.segments = {1, 2}})), DeletionResult::Deleted);
    EXPECT_EQ(take(segment_numbers(directory.path())).front(), 3U);
}

TEST_F(DeletionTest, KeepsEverythingIfTheSnapshotIsCorrupt) {
    corrupt(snapshot);
    expect_rejected({.segments = {1}}, Errno::Corrupt);
}

TEST_F(DeletionTest, KeepsEverythingIfALaterRecordIsCorrupt) {
    corrupt(segment_name(4));
    expect_rejected({.segments = {1}}, Errno::Corrupt);
}

TEST_F(DeletionTest, KeepsANamedSnapshotThatIsTheLastValidBase) {
    take(propose({.segments = {1}}));
    take(store->past().create_snapshot("last"));
    corrupt(snapshot);
    EXPECT_FALSE(store->past().delete_snapshot("last"));
    take(store->past().write_snapshot());
    take(store->past().delete_snapshot("last"));
}

TEST_F(DeletionTest, NeverDeletesUnknownFiles) {
    for (const std::string& name :
         {snapshot + ".bak", "lost." + snapshot + ".bak", "new." + snapshot + ".bak",
          std::string("journal.1"), std::string("state"), std::string("tree.mdb")}) {
        for (const Deleter who :
             {Deleter::Retention, Deleter::Rotation, Deleter::Administrator, Deleter::Startup}) {
            expect_rejected({.by = who, .snapshots = {name}}, Errno::Invalid);
        }
    }
    expect_rejected({.by = Deleter::Administrator, .snapshots = {snapshot}}, Errno::Invalid);
    expect_rejected({.by = Deleter::Rotation, .snapshots = {"named.mine." + snapshot}},
                    Errno::Invalid);
}

TEST_F(DeletionTest, AReaderKeepsTheHistoryThatItStartedWith) {
    store.reset();
    directory.options.journal_keep_bytes = 0;
    store = directory.open();
    std::optional<History> reader = take(History::open(directory.path()));
    take(store->past().write_snapshot());
    EXPECT_EQ(take(reader->tree_at(Sequence(2))).journal(), Sequence(2));
    reader.reset();
    take(store->past().write_snapshot());
    EXPECT_FALSE(take(History::open(directory.path())).tree_at(Sequence(2)));
}

TEST_F(DeletionTest, AnOfflineReaderGetsASalvagedTreeOnlyOnRequest) {
    store.reset();
    directory.pretend_power_cut();
    corrupt(segment_name(4));
    const auto strict = read_stopped_store(directory.path(), Loss::Refuse);
    ASSERT_FALSE(strict);
    EXPECT_EQ(strict.error().code, Errno::Corrupt);
    EXPECT_TRUE(take(read_stopped_store(directory.path(), Loss::Accept)).loses_something());
}

TEST_F(DeletionTest, CheckReportsAStoreThatCannotBeRebuilt) {
    take(store->close());
    store.reset();
    std::filesystem::remove(directory.file(segment_name(1)));
    EXPECT_EQ(directory.findings(), "");
    std::filesystem::remove(directory.file(snapshot));
    EXPECT_NE(directory.findings().find("cannot be rebuilt"), std::string::npos);
}

}  // namespace
}  // namespace cfsgate::store
