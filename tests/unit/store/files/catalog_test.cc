// SPDX-License-Identifier: Apache-2.0
#include "store/files/catalog.h"

#include <gtest/gtest.h>

#include "store/files/layout.h"
#include "store/files/segment.h"

namespace cfsgate::store {
namespace {

TEST(Catalog, KnowsTheNamesThatTheStoreCreates) {
    for (const std::string& name :
         {segment_name(0xabc), saves_file_name(Sequence(0xabc)), std::string(kTreeFileName)}) {
        EXPECT_EQ(classify_state_file(name).role, FileRole::Store) << name;
        EXPECT_EQ(classify_state_file("new." + name).role, FileRole::Companion) << name;
        EXPECT_EQ(classify_state_file(kDamagedPrefix + name).role, FileRole::SetAside) << name;
    }
    EXPECT_EQ(classify_state_file("store-" + folder_time(0) + ".12").role, FileRole::SetAside);
}

TEST(Catalog, ASimilarNameIsTheAdministrators) {
    for (const char* name : {"config.db.backup", "config.db.new", "config.db.replaced-by-me",
                             "config.db.replaced-20260131-134500.gz", "store-20260131-134500.tar",
                             "store-old", "damaged.txt", "new.txt", "state-wal", ""}) {
        const DirectoryItem item = classify_state_file(name);
        EXPECT_EQ(item.role, FileRole::Unknown) << name;
        EXPECT_TRUE(item.may_hold_secrets) << name;
    }
}

}  // namespace
}  // namespace cfsgate::store
