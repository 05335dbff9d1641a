// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/tree_path.h"

#include <gtest/gtest.h>

namespace cfsgate::clients {
namespace {

TEST(TreePathTest, TheMountPointIsComparedByComponents) {
    EXPECT_EQ(path_below("/etc/pve/", "//etc/pve//priv/a"), "priv/a");
    EXPECT_EQ(path_below("/etc/pve", "/etc/pve"), "");
    for (const char* path : {"/etc/pve2/a", "/etc", "etc/pve/a", ""}) {
        EXPECT_EQ(path_below("/etc/pve", path), std::nullopt) << path;
    }
}

TEST(TreePathTest, OnlyLeadingDotsAreResolved) {
    EXPECT_EQ(resolve_leading_dots("/m/a", "."), "/m/a");
    EXPECT_EQ(resolve_leading_dots("/m/a", "./.x"), "/m/a/.x");
    EXPECT_EQ(resolve_leading_dots("/m/a", ".//../b"), "/m/b");
    EXPECT_EQ(resolve_leading_dots("/m/a", "../../../m/b"), "/m/b");
    EXPECT_EQ(resolve_leading_dots("/m/a", "./link/../b"), "/m/a/link/../b");
}

TEST(TreePathTest, ThePositionIsSplitOffFirst) {
    const PathAt root = tree_path_at(Arguments(), "/etc/pve@s");
    EXPECT_EQ(root.path, "");
    EXPECT_EQ(root.position, "s");
}

}  // namespace
}  // namespace cfsgate::clients
