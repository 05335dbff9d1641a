// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/listings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"

namespace cfsgate::gateway {
namespace {

/// Lists the root of a store, one name in each call.
class ListingsTest : public testing::Test {
protected:
    using Names = std::vector<std::string>;

    void create(const Names& names) {
        for (const std::string& name : names) test::apply_alone(*store, CreateFile{name});
    }
    void save(const std::string& name) {
        test::apply_alone(*store, CreateFile{name + ".tmp.1"});
        test::apply_alone(*store, Rename{name + ".tmp.1", name});
    }
    /// Like a full buffer, the sink refuses the name after the one that it takes.
    std::optional<std::string> next(std::uint64_t& position) {
        std::optional<std::string> taken;
        const auto view = test::take(store->read());
        const auto take = [&](const store::ReadView::Child& child, std::uint64_t behind) {
            if (taken) return false;
            EXPECT_EQ(child.inode, test::take(view->lookup(kRootInode, child.name)));
            EXPECT_GT(behind, position);
            EXPECT_LT(behind, 1ULL << 31U);
            taken = child.name;
            position = behind;
            return true;
        };
        test::take(listings->list(*view, kRootInode, position, take));
        return taken;
    }
    /// Sorted. `each` runs after each name.
    template <class Each>
    Names list_from(std::uint64_t position, const Each& each) {
        Names names;
        while (names.size() < 1000) {
            const auto name = next(position);
            if (!name) break;
            names.push_back(*name);
            each(*name);
        }
        std::ranges::sort(names);
        return names;
    }
    static Names guests() { return {"100.conf", "101.conf", "102.conf", "103.conf", "104.conf"}; }
    static Names colliding_names() {
        std::map<std::uint32_t, std::string> seen;
        for (std::uint64_t i = 0;; ++i) {
            const std::string name = std::to_string(i * i) + ".conf";
            const auto [other, is_new] = seen.emplace(position_of(name), name);
            if (!is_new) return {std::min(name, other->second), std::max(name, other->second)};
        }
    }

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    std::unique_ptr<Listings> listings = std::make_unique<Listings>();
};

TEST_F(ListingsTest, SavesByRenameNeitherRepeatNorHideAName) {
    create(guests());
    const auto save_all = [this](const std::string&) {
        for (const std::string& name : guests()) save(name);
    };
    EXPECT_EQ(list_from(0, save_all), guests());
    const auto save_and_restart = [&](const std::string& name) {
        save_all(name);
        listings = std::make_unique<Listings>();
    };
    EXPECT_EQ(list_from(0, save_and_restart), guests());
}

TEST_F(ListingsTest, NamesWithOneHashAreBothListedWhileTheyAreDeleted) {
    const Names names = colliding_names();
    create(names);
    EXPECT_EQ(list_from(0, [](const std::string&) {}), names);
    const auto remove_and_restart = [this](const std::string& name) {
        test::apply_alone(*store, Delete{name});
        listings = std::make_unique<Listings>();
    };
    EXPECT_EQ(list_from(0, remove_and_restart), names);
}

TEST_F(ListingsTest, AnAbandonedListingHidesNoNameFromALaterOne) {
    create({"a", "b"});
    std::uint64_t abandoned = 0;
    next(abandoned);
    create({"c", "d", "e"});
    EXPECT_EQ(list_from(0, [](const std::string&) {}), (Names{"a", "b", "c", "d", "e"}));
}

TEST_F(ListingsTest, APositionOfAnEarlierReleaseContinuesInInodeOrder) {
    create(guests());
    const InodeNumber third = test::take(test::take(store->read())->resolve("102.conf"));
    EXPECT_EQ(list_from(third.value() + kFirstInodePosition, [](const std::string&) {}),
              (Names{"103.conf", "104.conf"}));
}

TEST(ListingPosition, IsFrozen) { EXPECT_EQ(position_of("123456789"), 0x67069286U); }

}  // namespace
}  // namespace cfsgate::gateway
