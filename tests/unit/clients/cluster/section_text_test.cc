// SPDX-License-Identifier: Apache-2.0
// Edits of section configs must leave files that Proxmox VE reads as intended.
#include <string>

#include <gtest/gtest.h>

#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/plans/keep_guests.h"
#include "clients/cluster/plans/remove.h"

namespace cfsgate::clients {
namespace {

std::string with_tank(const std::string& cluster, const std::string& own) {
    return with_storages("n2", own, cluster, {"tank"}).value();
}

TEST(SectionConfig, AnEmptyLinePrecedesAnAppendedSection) {
    const std::string own = "zfspool: tank\n\tpool tank";
    const std::string added = "zfspool: tank\n\tnodes n2\n\tpool tank\n\n";
    const std::string thin = "lvmthin: thin\n\tvgname pve\n";
    EXPECT_EQ(with_tank("lvmthin: thin\n\tvgname pve", own), thin + "\n" + added);
    for (const char* const tail : {"", " \n", "\t\n", "\r\n", "# comment\n"}) {
        const std::string cluster = thin + tail;
        EXPECT_EQ(with_tank(cluster, own), std::string(cluster).append("\n").append(added));
    }
    EXPECT_EQ(with_tank(thin + "\n", own), thin + "\n" + added);
    EXPECT_EQ(with_tank("", own), added);
}

TEST(SectionConfig, AppendedSectionsAreSeparatedFromEachOther) {
    EXPECT_EQ(
        with_storages("n2", "dir: b\n\tpath /b\n\n# about a\ndir: a\n\tpath /a\n", "", {"a", "b"})
            .value(),
        "dir: a\n\tnodes n2\n\tpath /a\n\ndir: b\n\tnodes n2\n\tpath /b\n\n");
}

TEST(SectionConfig, TrailingWhitespaceIsNotPartOfANameOrValue) {
    const std::string cluster = "zfspool: tank \r\n\tpool tank\r\n\tnodes n1; n2\r\n";
    EXPECT_EQ(with_tank(cluster, "zfspool: tank\n\tpool tank\n"), cluster);
}

TEST(SectionConfig, RemovingASectionKeepsItsNeighborsApart) {
    EXPECT_EQ(
        without_node("storage.cfg", "dir: a\ndir: b\n\tnodes n2\n\n# about c\ndir: c\n", "n2"),
        "dir: a\n\n# about c\ndir: c\n");
    EXPECT_EQ(without_node("storage.cfg", "dir: a\r\n\r\ndir: b\r\n\tnodes n2\r\n", "n2"),
              "dir: a\r\n\r\n");
}

TEST(SectionConfig, AFileThatDoesNotNameTheNodeIsUnchanged) {
    for (const char* const text : {"dir: a\n\tnodes n1", "dir: a\n\n\tnodes n2\n"}) {
        EXPECT_EQ(without_node("storage.cfg", text, "n2"), text);
    }
}

TEST(SectionConfig, ListsSplitAtCommasSemicolonsAndWhitespace) {
    const std::string text = "nfs: a\n\tnodes n1; n2 n3\r\n";
    EXPECT_EQ(without_node("storage.cfg", text, "n2"), "nfs: a\n\tnodes n1,n3\n");
    EXPECT_EQ(with_node_renamed("storage.cfg", text, "n3", "x"), "nfs: a\n\tnodes n1; n2 x\r\n");
    EXPECT_EQ(shared_storages_of("n2", text).size(), 1U);
}

TEST(SectionConfig, ABareBooleanIsTrue) {
    EXPECT_EQ(shared_storages_of("n1", "lvm: san\n\tshared\n\nnfs: off\n\tdisable\n"),
              std::vector<std::string>{"san"});
}

}  // namespace
}  // namespace cfsgate::clients
