// SPDX-License-Identifier: Apache-2.0
#include "replication/apply/tree_applier.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "replication/core/packing.h"
#include "replication/core/state_sync.h"
#include "tests/support/store_directory.h"

namespace cfsgate::replication {
namespace {

using test::take;

constexpr std::size_t kPieceBytesMax = 600'000;
const Stamp kStamp{NodeId(1), 1700000000};

/// Files of 200 000 bytes and one of a mebibyte: several pieces. The parameter: whether they are packed.
class UpdatesTest : public ::testing::TestWithParam<bool> {
protected:
    UpdatesTest() {
        for (const char* name : {"a", "b", "c", "d", "e", "f"})
            put(name, std::string(200'000, *name));
        put("large", std::string(1U << 20, 'l'));
    }
    void put(const std::string& name, const std::string& content) {
        test::apply_alone(*store, CreateFile{name}, kStamp);
        test::apply_alone(*store, WriteFile{name, content, 0, true}, kStamp);
    }
    std::vector<Entry> all_entries() const {
        std::vector<Entry> entries;
        take(take(store->read())->for_each([&](const Inode& inode, std::string_view content) {
            entries.push_back({inode, std::string(content)});
            return Status();
        }));
        return entries;
    }
    ReadUpdates everything() const {
        ReadUpdates wanted{epoch, {}, GetParam()};
        for (const Entry& entry : all_entries()) wanted.inodes.push_back(entry.inode.number);
        return wanted;
    }
    static std::vector<Entry> entries_in(const UpdatesRead& read) {
        std::vector<Entry> entries;
        const auto keep = [&entries](std::string_view body) -> Status {
            entries.push_back(take(decode_update(body)));
            return {};
        };
        for (const std::string& body : read.updates)
            take(GetParam() ? unpack(body, keep) : keep(body));
        return entries;
    }

    const SyncRound epoch{.counter = 1, .time = 1700000000, .maker = {NodeId(1), 7}};
    const test::StoreDirectory directory;
    const std::unique_ptr<store::Store> store = directory.open();
    TreeApplier applier{*store, {}, null_logger()};
};

TEST_P(UpdatesTest, ComeInPiecesOfTheTreeAsItWasAtTheFirst) {
    const std::vector<Entry> before = all_entries();
    UpdatesRead read = take(applier.read_updates(everything()));
    std::vector<Entry> found = entries_in(read);
    int pieces = 1;
    for (; !read.last; ++pieces) {
        put("new-" + std::to_string(pieces), "x");
        test::apply_alone(*store, Delete{"f"}, kStamp);
        read = take(applier.read_more_updates({epoch}));
        EXPECT_EQ(read.round, epoch);
        std::size_t bytes = 0;
        for (const Entry& entry : entries_in(read)) {
            bytes += entry.content.size();
            found.push_back(entry);
        }
        EXPECT_TRUE(bytes < kPieceBytesMax || entries_in(read).size() == 1);
    }
    EXPECT_GE(pieces, 4);
    EXPECT_EQ(found, before);
}

TEST_P(UpdatesTest, TheTreeIsNotKeptWhenTheRestIsNotWanted) {
    EXPECT_FALSE(take(applier.read_updates(everything())).last);
    EXPECT_TRUE(store->oldest_reader());
    applier.stop_reading_updates();
    EXPECT_FALSE(store->oldest_reader());
}

TEST_P(UpdatesTest, TheTreeIsNotKeptWhenAllIsRead) {
    UpdatesRead read = take(applier.read_updates(everything()));
    while (!read.last) read = take(applier.read_more_updates({epoch}));
    EXPECT_FALSE(store->oldest_reader());
}

INSTANTIATE_TEST_SUITE_P(Packing, UpdatesTest, ::testing::Bool(), [](const auto& given) {
    return given.param ? std::string("Packed") : std::string("Plain");
});

}  // namespace
}  // namespace cfsgate::replication
