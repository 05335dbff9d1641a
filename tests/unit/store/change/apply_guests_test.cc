// SPDX-License-Identifier: Apache-2.0
// What changes do to the list of guests.
#include <spdlog/logger.h>
#include <spdlog/sinks/ostream_sink.h>

#include <cerrno>

#include <gtest/gtest.h>

#include "tests/support/filled_store.h"
#include "tests/unit/store/change/apply_fixture.h"

namespace cfsgate::store {
namespace {

using test::checksum_of;
using test::result_of;
using test::take;

class GuestTest : public ApplyTest {
protected:
    GuestTest() {
        make({"nodes/", "nodes/a/", "nodes/a/qemu-server/", "nodes/a/lxc/", "nodes/b/",
              "nodes/b/qemu-server/"});
    }
    std::uint32_t list_version() const { return store->guests().list().version; }
    /// "100 a qemu 3" for each guest.
    std::vector<std::string> guests() const {
        std::vector<std::string> rows;
        for (const auto& [vmid, guest] : store->guests().list().guests) {
            rows.push_back(std::to_string(vmid) + " " + guest.node + " " +
                           std::string(to_string(guest.type)) + " " +
                           std::to_string(guest.version));
        }
        return rows;
    }
    using Rows = std::vector<std::string>;
};

TEST_F(GuestTest, EveryWriteRegistersAnew) {
    EXPECT_EQ(list_version(), 0U);
    EXPECT_EQ(run(CreateFile{"nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(list_version(), 1U);
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(run(WriteFile{"nodes/a/qemu-server/100.conf", "x", 0, false}), 1);
    EXPECT_EQ(list_version(), 2U);
    EXPECT_EQ(guests(), Rows{"100 a qemu 2"});
    EXPECT_EQ(run(SetMtime{"nodes/a/qemu-server/100.conf", 1}), 0);
    EXPECT_EQ(list_version(), 2U);
    EXPECT_EQ(run(CreateFile{"nodes/a/lxc/101.conf"}), 0);
    EXPECT_EQ(guests(), (Rows{"100 a qemu 2", "101 a lxc 3"}));
}

/// Programs keep a content under the number that they have read before it.
TEST_F(GuestTest, NumbersRiseOnlyWhenTheNewContentCanBeRead) {
    const std::string path = "nodes/a/qemu-server/100.conf";
    {
        const auto batch = take(store->begin());
        EXPECT_TRUE(batch->apply(CreateFile{path}, kStamp).ok);
        EXPECT_TRUE(batch->apply(CreateFile{"storage.cfg"}, kStamp).ok);
        EXPECT_FALSE(batch->apply(CreateFile{"nodes/b/qemu-server/100.conf"}, kStamp).ok);
        EXPECT_EQ(list_version(), 0U);
        EXPECT_EQ(guests(), Rows{});
        EXPECT_EQ(counter("storage.cfg"), 1U);
        take(batch->commit());
    }
    EXPECT_EQ(list_version(), 1U);
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(counter("storage.cfg"), 2U);
    {
        const auto dropped = take(store->begin());
        EXPECT_TRUE(dropped->apply(Delete{path}, kStamp).ok);
        EXPECT_TRUE(dropped->apply(Delete{"storage.cfg"}, kStamp).ok);
        EXPECT_TRUE(dropped->apply(CreateFile{"nodes/b/qemu-server/100.conf"}, kStamp).ok);
    }
    EXPECT_EQ(counter("storage.cfg"), 2U);
    ASSERT_EQ(guests().size(), 1U);
    EXPECT_TRUE(guests()[0].starts_with("100 a qemu")) << guests()[0];
    EXPECT_EQ(run(CreateFile{"nodes/b/qemu-server/100.conf"}), -EEXIST);
}

TEST_F(GuestTest, RenameFromGuestToGuestIsTwoChanges) {
    make({"nodes/a/qemu-server/100.conf"});
    EXPECT_EQ(run(Rename{"nodes/a/qemu-server/100.conf", "nodes/b/qemu-server/100.conf"}), 0);
    EXPECT_EQ(list_version(), 3U);
    EXPECT_EQ(guests(), Rows{"100 b qemu 2"});
    EXPECT_EQ(run(Rename{"nodes/b/qemu-server/100.conf", "nodes/a/lxc/100.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"100 a lxc 3"});
    EXPECT_EQ(run(Rename{"nodes/a/lxc/100.conf", "nodes/a/lxc/200.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"200 a lxc 4"});
    EXPECT_EQ(list_version(), 7U);
}

TEST_F(GuestTest, RenameToAndFromOrdinaryNamesIsOneChange) {
    make({"nodes/a/qemu-server/100.conf.tmp.7"});
    EXPECT_EQ(list_version(), 0U);
    EXPECT_EQ(run(Rename{"nodes/a/qemu-server/100.conf.tmp.7", "nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(list_version(), 1U);
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(run(Rename{"nodes/a/qemu-server/100.conf", "nodes/a/backup"}), 0);
    EXPECT_EQ(list_version(), 2U);
    EXPECT_EQ(guests(), Rows{});
}

TEST_F(GuestTest, ADirectoryInThePlaceOfAConfigurationFreesTheVmid) {
    make({"nodes/a/qemu-server/100.conf"});
    EXPECT_EQ(run(MakeDirectory{"empty"}), 0);
    EXPECT_EQ(run(Rename{"empty", "nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(guests(), Rows{});
    EXPECT_EQ(run(MakeDirectory{"another"}), 0);
    make({"nodes/b/qemu-server/100.conf"});
    EXPECT_EQ(run(Rename{"another", "nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"100 b qemu 2"});
}

TEST_F(GuestTest, DeleteRemoves) {
    make({"nodes/a/qemu-server/100.conf"});
    EXPECT_EQ(run(Delete{"nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(list_version(), 2U);
    EXPECT_EQ(guests(), Rows{});
    EXPECT_EQ(run(CreateFile{"nodes/b/qemu-server/100.conf"}), 0);
}

TEST_F(GuestTest, OneVmidInTheWholeCluster) {
    make({"nodes/a/qemu-server/100.conf", "x"});
    expect_refused(CreateFile{"nodes/b/qemu-server/100.conf"}, EEXIST);
    expect_refused(CreateFile{"nodes/a/lxc/100.conf"}, EEXIST);
    expect_refused(Rename{"x", "nodes/a/lxc/100.conf"}, EEXIST);
    // The same node and type is fine: a new version of the file.
    EXPECT_EQ(run(Rename{"x", "nodes/a/qemu-server/100.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"100 a qemu 2"});
}

TEST_F(GuestTest, ADirectoryNamedLikeAConfigIsNoGuest) {
    make({"nodes/a/qemu-server/100.conf", "nodes/b/qemu-server/100.conf/", "d/"});
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(run(Delete{"nodes/b/qemu-server/100.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(run(Rename{"d", "nodes/b/qemu-server/100.conf"}), 0);
    EXPECT_EQ(run(Rename{"nodes/b/qemu-server/100.conf", "nodes/b/qemu-server/200.conf"}), 0);
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
    EXPECT_EQ(list_version(), 1U);
    reopen();
    EXPECT_EQ(guests(), Rows{"100 a qemu 1"});
}

TEST_F(GuestTest, TheListIsRebuiltAtStart) {
    make({"nodes/b/qemu-server/300.conf", "nodes/a/lxc/100.conf", "nodes/a/lxc/0100.conf",
          "nodes/a/lxc/100.conf.tmp.1", "nodes/a_b/", "nodes/a_b/lxc/", "nodes/a_b/lxc/7.conf",
          "nodes/b/lxc"});
    reopen();
    EXPECT_EQ(list_version(), 1U);
    EXPECT_EQ(guests(), (Rows{"100 a lxc 2", "300 b qemu 1"}));  // in the order of their inodes
}

TEST_F(GuestTest, WithoutNodesTheListStaysAsItIs) {
    test::StoreDirectory fresh;
    EXPECT_EQ(fresh.open()->guests().list().version, 0U);
    EXPECT_EQ(fresh.open()->guests().list().version, 0U);
}

TEST_F(GuestTest, ADroppedBatchLeavesNoGuestBehind) {
    test::StoreDirectory fresh;
    const auto empty = fresh.open();
    {
        const auto batch = take(empty->begin());
        for (const char* path : {"nodes", "nodes/a", "nodes/a/lxc"}) {
            ASSERT_TRUE(batch->apply(MakeDirectory{path}, kStamp).ok);
        }
        ASSERT_TRUE(batch->apply(CreateFile{"nodes/a/lxc/100.conf"}, kStamp).ok);
    }
    EXPECT_TRUE(empty->guests().list().guests.empty());
    {
        const auto batch = take(store->begin());
        ASSERT_TRUE(batch->apply(CreateFile{"nodes/a/lxc/100.conf"}, kStamp).ok);
    }
    EXPECT_EQ(guests(), Rows{});
    EXPECT_EQ(run(CreateFile{"nodes/b/qemu-server/100.conf"}), 0);
}

/// Two configs of one VMID, which only an import can bring.
std::vector<Entry> twice_configured() {
    std::vector<Entry> entries;
    const auto add = [&](std::uint64_t parent, const char* name, EntryType type) {
        Entry entry;
        entry.inode.number = InodeNumber(entries.size() + 2);
        entry.inode.parent = InodeNumber(parent);
        entry.inode.version = Version(entries.size() + 2);
        entry.inode.type = type;
        entry.inode.name = name;
        entries.push_back(entry);
    };
    add(0, "nodes", EntryType::Directory);  // 2
    add(2, "b", EntryType::Directory);      // 3
    add(2, "a", EntryType::Directory);      // 4
    add(3, "lxc", EntryType::Directory);    // 5
    add(4, "lxc", EntryType::Directory);    // 6
    add(5, "100.conf", EntryType::File);    // 7, on b
    add(6, "100.conf", EntryType::File);    // 8, on a
    return entries;
}

TEST(GuestDuplicateTest, TheFirstWinsAndTheOtherIsLogged) {
    test::StoreDirectory directory;
    take(test::create_filled_store(directory.options, {Version(8), NodeId(0), 0},
                                   twice_configured()));
    std::ostringstream text;
    const auto log = std::make_shared<Log>(std::make_shared<spdlog::logger>(
        "test", std::make_shared<spdlog::sinks::ostream_sink_mt>(text)));
    const auto store = directory.open(log);
    EXPECT_EQ(store->guests().find(100)->node, "b");
    EXPECT_NE(text.str().find("duplicate VMID 100"), std::string::npos);
    EXPECT_NE(text.str().find("node a"), std::string::npos);
}

TEST(GuestDuplicateTest, WhatWasAppliedOnceIsNotRefusedByAReplay) {
    test::StoreDirectory directory;
    take(test::create_filled_store(directory.options, {Version(8), NodeId(0), 0},
                                   twice_configured()));
    std::string checksum;
    {
        const auto store = directory.open();
        // Frees the VMID although b still has one.
        ASSERT_EQ(result_of(*store, Delete{"nodes/a/lxc/100.conf"}), 0);
        take(store->past().write_snapshot());
        ASSERT_EQ(result_of(*store, CreateFile{"nodes/a/lxc/100.conf"}), 0);
        checksum = checksum_of(*store);
    }
    directory.pretend_power_cut();
    const auto store = directory.try_open();
    ASSERT_TRUE(store) << store.error().detail;
    EXPECT_EQ(checksum_of(**store), checksum);
}

TEST_F(GuestTest, AReplayOverARestartRefusesNothing) {
    make({"nodes/a/lxc/100.conf", "dir/"});
    ASSERT_EQ(run(Rename{"dir", "nodes/a/lxc/100.conf"}), 0);
    reopen();
    ASSERT_EQ(run(CreateFile{"nodes/b/qemu-server/100.conf"}), 0);
    const std::string expected = checksum_of(*store);
    store.reset();
    directory.pretend_power_cut();
    store = directory.open();
    EXPECT_EQ(checksum_of(*store), expected);
}

}  // namespace
}  // namespace cfsgate::store
