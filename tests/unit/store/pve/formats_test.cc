// SPDX-License-Identifier: Apache-2.0
// The rules of each format that differ from what one would guess.
#include <set>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "store/pve/ceph_config.h"
#include "store/pve/datacenter.h"
#include "store/pve/file_table.h"
#include "store/pve/firewall.h"
#include "store/pve/ha_config.h"
#include "store/pve/hosts_file.h"
#include "store/pve/property_string.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"

namespace cfsgate::pve {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(SectionConfig, OnlyAnEmptyLineEndsASection) {
    const auto config =
        parse_section_config("dir: a\n \n#x\n\r\ndir: b\n\tk 1\n\tk 2\n\n\tlost 1\n");
    ASSERT_EQ(config.sections.size(), 1U);
    EXPECT_EQ(config.sections[0].value("k"), "1");
    EXPECT_EQ(config.sections[0].stray_header, "dir: b\n");
    EXPECT_THAT(config.ignored, ElementsAre("dir: b\n", "\tlost 1\n"));
}

TEST(SectionConfig, AnEmptyLinePrecedesAnAppendedSection) {
    const std::string thin = "lvmthin: thin\n\tvgname pve\n";
    for (const char* const tail : {"", " \n", "\t\n", "\r\n", "# comment\n"}) {
        EXPECT_EQ(append_section(thin + tail, "dir: a"), thin + tail + "\ndir: a\n\n");
    }
    EXPECT_EQ(append_section(thin + "\n", "dir: a\n\n"), thin + "\ndir: a\n\n");
    EXPECT_EQ(append_section("dir: a", "dir: b"), "dir: a\n\ndir: b\n\n");
}

TEST(PropertyString, RejectsWhatProxmoxRejects) {
    EXPECT_EQ(parse_property_string("size=1,,a:b", "file")->value("file"), "a:b");
    EXPECT_EQ(parse_property_string("a=b=c")->value("a"), "b=c");
    EXPECT_EQ(parse_property_string("a=Off")->boolean("a"), false);
    for (const char* const text : {"a=", "=a", "a=1,a=2", "x,y", "x,file=y"}) {
        EXPECT_FALSE(parse_property_string(text, "file")) << text;
    }
    EXPECT_FALSE(parse_property_string("x"));
}

TEST(Datacenter, ASettingHasSeveralProperties) {
    const std::string text = "keyboard: de\n migration:secure,network=10.0.0.0/24\r\n";
    EXPECT_EQ(datacenter_setting(text, "migration", "network"), "10.0.0.0/24");
    EXPECT_EQ(datacenter_setting(text, "migration", "type"), "secure");
    EXPECT_EQ(datacenter_setting(text, "replication", "network"), "");
}

TEST(Datacenter, TheNextVmidIsTheLowestFreeOneInTheRange) {
    const VmidRange range = vmid_range("#next-id: lower=5\nnext-id: upper=202,lower=200\n");
    EXPECT_EQ(next_free_vmid({100, 200}, range), 201U);
    EXPECT_FALSE(next_free_vmid({200, 201}, range));
    EXPECT_EQ(next_free_vmid({}, vmid_range("")), 100U);
}

TEST(HostsFile, OnlyTheEntriesOfTheNodeAreRenamed) {
    const std::string others = "192.0.2.9 n1.example.org n1-ipmi n11 # n1\n#192.0.2.1 n1\n";
    EXPECT_EQ(rename_in_hosts("127.0.1.1\tN1.lab n1 n1\r\n" + others + "192.0.2.1 n1.lab", "n1",
                              "x", {"192.0.2.1"}),
              "127.0.1.1\tx.lab x x\r\n" + others + "192.0.2.1 x.lab");
}

TEST(CephConfig, DaemonsAreFoundByHostOrName) {
    const auto config = parse_ceph_config(
        "[global]\nmon initial members = n2, \\\n n1\ncluster = n1 # n1\n[mon.n1]\n[mon.n11]\n"
        "[mds.a]\nhost = \"n1\" ; x\n[mds.n1]\nhost = n2\n[client.n1]\n");
    EXPECT_THAT(ceph_references(config, "n1"),
                ElementsAre("mon_initial_members", "[mds.a]", "[mon.n1]"));
}

TEST(FirewallConfig, ObjectsThatItDoesNotDefineAreExternal) {
    const auto config = parse_firewall_config(
        "[OPTIONS]\nenable: 1\n[RULES]\nGROUP Web -i net0\nIN ACCEPT -source +own -dest gw\n"
        "IN DROP --source fe80::1 -dest +dc/own # -dest x\n|IN DROP -source +off\n"
        "[IPSET own]\n!office\n10.0.0.0/8\n[ALIASES]\nGW 10.0.0.1\n");
    EXPECT_TRUE(config.is_enabled);
    EXPECT_THAT(config.external, ElementsAre("IP set own", "alias office", "security group web"));
}

TEST(HaConfig, ServicesBelongToTheirNodeAndTheirMigrationTarget) {
    const char* const status =
        R"({"service_status":{"vm:1":{"node":"n1"},"vm:2":{"node":"n2","target":"n1"},"ct:3":{"node":"n2"}}})";
    EXPECT_THAT(ha_services_on("n1", status).value(), ElementsAre("vm:1", "vm:2"));
    EXPECT_THAT(ha_services_on("n1", "").value(), IsEmpty());
    EXPECT_FALSE(ha_services_on("n1", "{\"service_status\":"));
}

TEST(Storages, AreSharedByTypeOrFlag) {
    EXPECT_THAT(shared_storages_of("n1",
                                   "lvm: san\n\tshared\n\nnfs: off\n\tdisable\n\nrbd: ceph\n\n"
                                   "zfspool: tank\n\tshared 1\n\ndir: yes\n\tshared yes\n\n"
                                   "nfs: own\n\tnodes n1\n\nplugin: other\n\tnodes n1; n2\n"),
                ElementsAre("ceph", "other", "san"));
}

std::vector<std::string> differences(const std::string& own, const std::string& other,
                                     const std::set<std::string>& content = {"images"}) {
    return storage_differences(parse_storages(own).at("aa"), parse_storages(other).at("aa"),
                               content);
}

TEST(Storages, AreComparedByMeaning) {
    EXPECT_THAT(differences("zfspool: aa\n\tsparse\n\tcontent rootdir,images\n\tnodes n1\n",
                            "ZFSPool:aa\n\tcomment x\n\tsparse 1\n"),
                IsEmpty());
    EXPECT_THAT(
        differences("rbd: aa\n\tmonhost a b\n\tkrbd 0\n", "rbd: aa\n\tmonhost b;a\n\tshared 1\n"),
        IsEmpty());
    EXPECT_THAT(
        differences("nfs: aa\n\tpath /mnt/pve/aa/\n", "nfs: aa\n\tprune-backups keep-last=1\n"),
        IsEmpty());
    EXPECT_THAT(differences("nfs: aa\n", "nfs: aa\n\tprune-backups keep-last=1\n", {"backup"}),
                ElementsAre("prune-backups"));
    EXPECT_THAT(
        differences("dir: aa\n\tpath /a\n", "dir: aa\n\tpath /b\n\tshared\n\tcontent iso\n"),
        ElementsAre("content images", "path", "shared"));
}

TEST(UsedGuestIds, JoinsRangesAndSkipsOtherLines) {
    const UsedGuestIds used("105\n100-102\n\nx\n9-3\n103\r\n4294967295");
    EXPECT_EQ(used.text(), "100-103\n105\n4294967295\n");
    EXPECT_EQ(next_free_vmid({104}, vmid_range("next-id: unique=1\n"), used), 106U);
    EXPECT_EQ(next_free_vmid({104}, vmid_range(""), used), 100U);
}

}  // namespace
}  // namespace cfsgate::pve
