// SPDX-License-Identifier: Apache-2.0
// A store, and short words for changes of its tree.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "store/change/apply.h"
#include "store/tree/change_counters.h"
#include "store/tree/guests.h"
#include "tests/support/filled_store.h"
#include "tests/support/store_directory.h"

namespace cfsgate::store {

inline constexpr Stamp kStamp{NodeId(1), 1700000000};

class ApplyTest : public testing::Test {
protected:
    ApplyTest() : store(directory.open()) {}

    int run(const Operation& operation, const Stamp& stamp = kStamp) {
        return test::result_of(*store, operation, stamp);
    }
    void make(const std::vector<std::string>& paths) {
        for (const std::string& path : paths) {
            const bool is_directory = path.back() == '/';
            const int result = is_directory ? run(MakeDirectory{path.substr(0, path.size() - 1)})
                                            : run(CreateFile{path});
            ASSERT_EQ(result, 0) << path;
        }
    }
    /// Refused with this errno, and nothing has changed: tree, version, guests, counters.
    void expect_refused(const Operation& operation, int posix_errno, const Stamp& stamp = kStamp) {
        const std::string before = state();
        const Applied applied = test::apply_alone(*store, operation, stamp);
        EXPECT_FALSE(applied.ok);
        EXPECT_FALSE(applied.broken);
        EXPECT_TRUE(applied.changes.empty());
        EXPECT_EQ(applied.wire_result(), -posix_errno);
        EXPECT_EQ(state(), before);
    }
    std::string state() const {
        std::string text = test::checksum_of(*store);
        const auto listing = store->guests().list();
        text += " list " + std::to_string(listing.version);
        for (const auto& [vmid, guest] : listing.guests) {
            text += " " + std::to_string(vmid) + guest.node + std::to_string(guest.version);
        }
        for (std::size_t i = 0; i < kObservedPaths.size(); ++i) {
            text += " " + std::to_string(store->change_counters().get(i));
        }
        return text + " journal " + std::to_string(store->journal_status().appended.value());
    }
    std::uint64_t version() const { return test::take(store->read())->head().version.value(); }
    std::uint32_t counter(std::string_view path) const {
        for (std::size_t i = 0; i < kObservedPaths.size(); ++i) {
            if (kObservedPaths[i] == path) return store->change_counters().get(i);
        }
        return 0;
    }
    void reopen() {
        store.reset();
        store = directory.open();
    }
    /// Another store, with these entries.
    void start_from(const TreeHead& head, const std::vector<Entry>& entries) {
        store.reset();
        for (const auto& file : std::filesystem::directory_iterator(directory.path())) {
            std::filesystem::remove_all(file.path());
        }
        test::take(test::create_filled_store(directory.options, head, entries));
        store = directory.open();
    }

    test::StoreDirectory directory;
    std::unique_ptr<Store> store;
};

}  // namespace cfsgate::store
