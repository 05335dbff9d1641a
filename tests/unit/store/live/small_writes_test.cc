// SPDX-License-Identifier: Apache-2.0
// Each write stores the whole file, but a transaction must cost only what it leaves in the tree.
#include <malloc.h>

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"

namespace cfsgate::store {
namespace {

/// Two files of 512 KiB grow in turn and are renamed, twice. All their versions have 65 MiB.
class SmallWritesTest : public testing::Test {
protected:
    static constexpr std::uint32_t kWriteBytes = 8192;
    static constexpr std::uint32_t kFileBytes = 64 * kWriteBytes;
    static constexpr std::uint64_t kCostBytesMax = 8 << 20;

    SmallWritesTest() {
        directory.options.boot_id = system_boot_id;
        directory.options.map_bytes = StoreOptions().map_bytes;
        directory.options.checkpoint_after = std::chrono::hours(1);
    }

    /// Constant under a sanitizer, which has its own allocator.
    static std::uint64_t heap_bytes() {
        const struct mallinfo2 heap = ::mallinfo2();
        return heap.uordblks + heap.hblkhd;
    }
    static void save_in_one_batch(Store& store) {
        const std::uint64_t before = heap_bytes();
        const auto batch = test::take(store.begin());
        const auto perform = [&](const Operation& operation) {
            EXPECT_TRUE(batch->apply(operation, {NodeId(1), 1700000000}).ok);
        };
        for (const char letter : {'x', 'y'}) {
            for (const char* path : {"a.new", "b.new"}) perform(CreateFile{path});
            for (std::uint32_t offset = 0; offset < kFileBytes; offset += kWriteBytes) {
                for (const char* path : {"a.new", "b.new"})
                    perform(WriteFile{path, std::string(kWriteBytes, letter), offset, false});
            }
            perform(Rename{"a.new", "a"});
            perform(Rename{"b.new", "b"});
        }
        EXPECT_LT(heap_bytes(), before + kCostBytesMax);
        test::take(batch->commit());
    }
    void expect_small_and_intact(std::unique_ptr<Store> store) const {
        for (const char* path : {"a", "b"})
            EXPECT_TRUE(test::content_of(*store, path) == std::string(kFileBytes, 'y')) << path;
        test::take(store->close());
        store.reset();
        EXPECT_LT(std::filesystem::file_size(directory.file("tree.mdb")), kCostBytesMax);
        EXPECT_EQ(directory.findings(), "");
    }

    test::StoreDirectory directory;
};

TEST_F(SmallWritesTest, ABatchInMemoryAndItsReplayAfterACrashStaySmall) {
    save_in_one_batch(*directory.open());
    auto store = directory.open();
    EXPECT_EQ(store->start_kind(), StartKind::Resumed);
    expect_small_and_intact(std::move(store));
}

TEST_F(SmallWritesTest, ARebuildStaysSmall) {
    save_in_one_batch(*directory.open());
    directory.pretend_power_cut();
    auto store = directory.open();
    EXPECT_EQ(store->start_kind(), StartKind::Rebuilt);
    expect_small_and_intact(std::move(store));
}

TEST_F(SmallWritesTest, ABatchOfTheFileStaysSmall) {
    directory.options.checkpoint_after = {};
    auto store = directory.open();
    save_in_one_batch(*store);
    expect_small_and_intact(std::move(store));
}

}  // namespace
}  // namespace cfsgate::store
