// SPDX-License-Identifier: Apache-2.0
// Archives unpacked over a newer state directory, and the crashes that resemble them.
#include "store/recovery/leftovers.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "store/files/layout.h"
#include "store/files/segment.h"
#include "store/files/state_file.h"
#include "store/rescue/repair.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {
namespace {

using test::take;

using Archive = std::map<std::string, std::pair<std::string, std::filesystem::file_time_type>>;

class UnpackTest : public testing::Test {
protected:
    UnpackTest() {
        directory.options.segment_bytes = 8192;
        directory.options.durability = Durability::Durable;
        store = directory.open();
        EXPECT_EQ(test::result_of(*store, CreateFile{"f"}), 0);
        write(7);
        take(store->past().write_snapshot());
        write(1);
    }

    void write(int count) {
        for (int i = 0; i < count; ++i) {
            const std::string content = std::to_string(++writes) + std::string(1500, 'x');
            EXPECT_GT(test::result_of(*store, WriteFile{"f", content, 0, true}), 0);
        }
        take(store->sync(store->journal_status().appended));
        current = test::checksum_of(*store);
    }
    void stop() {
        take(store->close());
        store.reset();
    }
    Archive pack() const {
        Archive archive;
        for (const std::string& name : take(store_files(directory.path()))) {
            if (name.starts_with("spare.") || name == "tree.mdb-lock") continue;
            const std::string file = directory.file(name);
            archive[name] = {test::read_file(file), std::filesystem::last_write_time(file)};
        }
        return archive;
    }
    /// File times come from a coarse clock.
    void wait_for_next_file_time() const {
        const auto touch = [&] {
            test::write_file(directory.file("clock"), "x");
            return std::filesystem::last_write_time(directory.file("clock"));
        };
        for (const auto first = touch(); touch() == first;) {
        }
    }
    void unpack(const Archive& archive) const {
        wait_for_next_file_time();
        for (const auto& [name, file] : archive) {
            std::filesystem::remove(directory.file(name));
            test::write_file(directory.file(name), file.first);
            std::filesystem::last_write_time(directory.file(name), file.second);
        }
    }
    void drop_manifest() const {
        StateFile state = take(read_state_file(directory.path()));
        state.manifest.reset();
        take(write_state_file(directory.path(), state));
    }
    void expect_refusal(const std::string& reason) const {
        const Archive before = pack();
        const auto opened = directory.try_open();
        ASSERT_FALSE(opened);
        EXPECT_EQ(opened.error().code, Errno::Busy);
        EXPECT_NE(opened.error().detail.find(reason), std::string::npos) << opened.error().detail;
        EXPECT_NE(opened.error().detail.find("cfsgate choose archive"), std::string::npos);
        EXPECT_FALSE(repair(directory.path(), "1"));
        EXPECT_TRUE(pack() == before);
    }
    /// Also after more changes and a power failure, when a remaining leftover could become the base.
    void expect_served(const std::string& checksum) {
        store = directory.open();
        EXPECT_EQ(test::checksum_of(*store), checksum);
        write(30);
        store.reset();
        directory.pretend_power_cut();
        store = directory.open();
        EXPECT_EQ(test::checksum_of(*store), current);
        stop();
        EXPECT_EQ(directory.findings(), "");
    }
    std::size_t folders() const { return take(leftover_folders(directory.path())).size(); }

    test::StoreDirectory directory;
    std::unique_ptr<Store> store;
    std::string current;
    int writes = 0;
};

enum class Later : std::uint8_t { Segments, SegmentsAndSnapshot, Snapshot, Named, Expiry, Purge };

/// Parameters: the archive is live; it has a manifest; what happens after it was taken.
class UnpackVariantTest : public UnpackTest,
                          public testing::WithParamInterface<std::tuple<bool, bool, Later>> {
protected:
    void continue_with(Later later) {
        wait_for_next_file_time();
        write(1);
        if (later == Later::Named) return take(store->past().create_snapshot("later"));
        if (later == Later::Purge) {
            take(store->purge_history("f"));
            return write(1);
        }
        for (int round = 0; round < (later == Later::Expiry ? 4 : 1); ++round) {
            if (later != Later::Snapshot) write(12);
            if (later != Later::Segments) take(store->past().write_snapshot());
        }
    }
};

TEST_P(UnpackVariantTest, ServesTheArchive) {
    const auto [live, has_manifest, later] = GetParam();
    const std::string archived = current;
    if (!live) stop();
    if (!has_manifest) drop_manifest();
    const Archive archive = pack();
    store.reset();
    if (later == Later::Expiry) directory.options.journal_keep_bytes = 0;
    store = directory.open();
    const std::uint64_t file_system = store->file_system_id();
    continue_with(later);
    stop();
    unpack(archive);
    if (live && !has_manifest && later == Later::Snapshot) {
        expect_refusal("power failure");
        take(resolve_leftovers(directory.path(), Keep::Archive));
    }
    const Salvage offline = take(read_stopped_store(directory.path(), Loss::Refuse));
    EXPECT_EQ(cfsgate::to_hex(offline.tree.checksum()), archived);
    expect_served(archived);
    EXPECT_EQ(folders(), 1U);
    EXPECT_NE(take(read_state_file(directory.path())).ids.file_system, file_system);
    if (has_manifest) {
        EXPECT_TRUE(directory.files("purged").empty());
    }
}

INSTANTIATE_TEST_SUITE_P(
    All, UnpackVariantTest,
    testing::Combine(testing::Bool(), testing::Bool(),
                     testing::Values(Later::Segments, Later::SegmentsAndSnapshot, Later::Snapshot,
                                     Later::Named, Later::Expiry, Later::Purge)));

TEST_F(UnpackTest, SetsAsideTheFilesOfAnotherStore) {
    const std::string archived = current;
    stop();
    const Archive archive = pack();
    for (const auto& [name, file] : archive) std::filesystem::remove(directory.file(name));
    store = directory.open();
    EXPECT_EQ(test::result_of(*store, CreateFile{"f"}), 0);
    write(20);
    take(store->past().write_snapshot());
    stop();
    unpack(archive);
    expect_served(archived);
    EXPECT_EQ(folders(), 1U);
}

TEST_F(UnpackTest, SetsAsideASnapshotOfAnAbandonedTimeline) {
    stop();
    const Archive monday = pack();
    store = directory.open();
    write(12);
    const std::string archived = current;
    store.reset();
    const Archive tuesday = pack();
    unpack(monday);
    store = directory.open();
    write(1);
    take(store->past().write_snapshot());
    stop();
    unpack(tuesday);
    expect_served(archived);
}

TEST_F(UnpackTest, KeepsEveryWriteIfThePowerFailureLostAnUpdateOfState) {
    const Archive stale{*pack().find("state")};
    write(12);
    take(store->past().write_snapshot());
    store.reset();
    Archive newer = pack();
    newer.erase("state");
    unpack(stale);
    unpack(newer);  // their ctime is later, as after a crash
    expect_served(current);
    EXPECT_EQ(folders(), 0U);
}

TEST_F(UnpackTest, KeepsASnapshotThatAPowerFailureLeftAheadOfTheJournal) {
    const std::string last = directory.files("journal.").back();
    const Archive unflushed{*pack().find(last)};
    write(1);
    take(store->past().write_snapshot());
    store.reset();
    unpack(unflushed);
    wait_for_next_file_time();
    directory.pretend_power_cut();
    expect_served(current);
    EXPECT_EQ(folders(), 0U);
}

TEST_F(UnpackTest, RefusesAnArchiveWithoutItsJournalUntilOneSideIsChosen) {
    const std::string archived = current;
    stop();
    Archive archive = pack();
    std::erase_if(archive, [](const auto& file) { return file.first.starts_with("journal."); });
    store = directory.open();
    write(12);
    const std::string newest = current;
    stop();
    const Archive before = pack();
    for (const Keep keep : {Keep::Newest, Keep::Archive}) {
        for (const std::string& name : take(store_files(directory.path()))) {
            std::filesystem::remove(directory.file(name));
        }
        unpack(before);
        unpack(archive);
        expect_refusal("incomplete");
        take(resolve_leftovers(directory.path(), keep));
        expect_served(keep == Keep::Newest ? newest : archived);
    }
}

TEST_F(UnpackTest, RefusesIfOnlyStateWasRestored) {
    const Archive archive{*pack().find("state")};
    write(12);
    stop();
    unpack(archive);
    expect_refusal("without a gap");
    EXPECT_EQ(take(resolve_leftovers(directory.path(), Keep::Newest)), "");
    expect_served(current);
}

TEST_F(UnpackTest, AnInterruptedMoveIsCompletedByTheNextStart) {
    const std::string archived = current;
    const Archive archive = pack();
    write(12);
    take(store->past().write_snapshot());
    stop();
    const Archive newer = pack();
    for (int stop_at = 1;; ++stop_at) {
        for (const std::string& name : directory.files("")) {
            std::filesystem::remove_all(directory.file(name));
        }
        unpack(newer);
        unpack(archive);
        int step = 0;
        const auto moved = resolve_leftovers(directory.path(), Keep::Archive, [&]() -> Status {
            return ++step == stop_at ? fail(Errno::InputOutput, "interrupted") : Status();
        });
        EXPECT_EQ(test::checksum_of(*directory.open()), archived) << stop_at;
        const std::string folder = take(leftover_folders(directory.path())).at(0);
        for (const auto& [name, file] : newer) {
            if (archive.contains(name)) continue;
            EXPECT_TRUE(test::read_file(directory.file(folder + "/" + name)) == file.first) << name;
        }
        if (!moved) continue;
        EXPECT_GT(stop_at, 5);
        break;
    }
}

TEST(ManifestTest, ReadsTheSampleOfFormat1) {
    const test::StoreDirectory directory;
    test::write_file(directory.file("state"),
                     "format 1\njournal 2 7\nstore 0000000000000001\nfsid 0000000000000002\n"
                     "begins empty\nstate in-use\nboot b\n"
                     "manifest 1 journal.000000000002 purged snapshot.00000000000000000007\n"
                     "sum 0000000059e4aed7\n");
    EXPECT_EQ(take(read_state_file(directory.path())).manifest,
              (std::vector<std::string>{"journal.000000000002", "purged",
                                        "snapshot.00000000000000000007"}));
}

}  // namespace
}  // namespace cfsgate::store
