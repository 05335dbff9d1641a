// SPDX-License-Identifier: Apache-2.0
// A store whose disk can fail.
#pragma once

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "tests/support/failing_disk.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

namespace cfsgate::store {

class RecoveryTest : public testing::Test {
protected:
    /// Without a checkpoint_after each change meets the fault itself.
    explicit RecoveryTest(std::chrono::milliseconds checkpoint_after = {}) {
        directory.options.boot_id = system_boot_id;
        directory.options.durability = Durability::Durable;
        directory.options.checkpoint_after = checkpoint_after;
        store = directory.open();
        EXPECT_EQ(test::result_of(*store, CreateFile{"before"}), 0);
        test::take(store->sync(Sequence(1)));
    }
    ~RecoveryTest() override { test::mend_disk(); }

    void lose_pages_of(const std::string& name) {
        struct stat info{};
        ASSERT_EQ(::stat(directory.file(name).c_str(), &info), 0);
        test::file_with_lost_pages = info.st_ino;
    }

    /// Those that do not fit into a segment begin one.
    void write_bytes(std::size_t bytes) {
        const WriteFile operation{"before", std::string(bytes, 'x'), 0, false};
        EXPECT_EQ(test::result_of(*store, operation), static_cast<int>(bytes));
    }
    /// One page of it.
    void make_unreadable(const std::string& name, off_t at) {
        struct stat info{};
        ASSERT_EQ(::stat(directory.file(name).c_str(), &info), 0);
        test::unreadable_at = at;
        test::unreadable_file = info.st_ino;
    }

    /// The kernel has dropped the pages: on the disk there is the header alone.
    void drop_records_of(const std::string& segment) const {
        std::string bytes = test::read_file(directory.file(segment));
        std::fill(bytes.begin() + 64, bytes.end(), '\0');
        test::write_file(directory.file(segment), bytes);
    }

    void fail_writes_to(const std::string& name, int error, int count = 1 << 20) {
        struct stat info{};
        ASSERT_EQ(::stat(directory.file(name).c_str(), &info), 0);
        test::write_error = error;
        test::writes_that_pass_bytes = 0;
        test::writes_to_fail = count;
        test::failing_file = info.st_ino;
    }

    /// A change whose flush fails, as the disk says.
    void fail_a_flush() {
        EXPECT_EQ(test::result_of(*store, CreateFile{"unsure"}), 0);
        test::flush_error = EIO;
        EXPECT_FALSE(store->sync(store->journal_status().appended));
        ASSERT_TRUE(store->failure());
        EXPECT_FALSE(store->begin());
    }
    void expect_tree_over_restarts() {
        const std::string expected = test::checksum_of(*store);
        for (const bool power_cut : {false, true, true}) {
            store.reset();
            EXPECT_EQ(directory.findings(), "");
            if (power_cut) directory.pretend_power_cut();
            auto opened = directory.try_open();
            ASSERT_TRUE(opened) << opened.error().detail;
            store = std::move(*opened);
            EXPECT_EQ(test::checksum_of(*store), expected);
        }
    }

    test::StoreDirectory directory;
    std::unique_ptr<Store> store;
};

}  // namespace cfsgate::store
