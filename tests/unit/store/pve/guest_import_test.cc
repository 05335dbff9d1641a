// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_import.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "store/pve/storage_config.h"

namespace cfsgate::pve {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Key;

GuestImport import_guest(const std::string& configuration, const Files& own,
                         const Files& cluster = {}) {
    return plan_guest_import("n2", {{"100", "qemu-server", configuration}}, {{"100", "300"}}, own,
                             text_of(cluster, kStorageFile));
}

/// The cluster's files after the import, which runs twice, as after an interruption.
Files after_import(const std::string& configuration, const Files& own, Files cluster = {}) {
    const GuestImport import = import_guest(configuration, own, cluster);
    EXPECT_THAT(import.conflicts, IsEmpty());
    for (int round = 0; round < 2; ++round) {
        for (const Addition& addition : import.additions) {
            std::string& text = cluster[addition.path];
            text = merge_addition(addition, "n2", text).value();
        }
    }
    return cluster;
}

TEST(GuestImport, BringsStoragesThatAreReferencedInAnyWay) {
    std::string storages = "lvm: vg\n\tbase san:0.0.0\n\n";
    for (const char* const name : {"iso", "hook", "init", "state", "old", "san", "unrelated"}) {
        storages.append("dir: ").append(name).append("\n\n");
    }
    const Files cluster = after_import(
        "scsi0: file=vg:a\nide2: iso:iso/a,media=cdrom\nhookscript: hook:snippets/a\n"
        "cicustom: user=init:snippets/a\nvmstatestorage: state\n[old]\nsata0: old:a\n",
        {{kStorageFile, storages}});
    EXPECT_THAT(parse_storages(cluster.at(kStorageFile)),
                ElementsAre(Key("hook"), Key("init"), Key("iso"), Key("local"), Key("old"),
                            Key("san"), Key("state"), Key("vg")));
}

TEST(GuestImport, ExtendsAStorageThatTheClusterHas) {
    const Files own{{kStorageFile, "cifs: nas\n\tserver s\n\nzfspool: tank\n\tpool t"},
                    {"priv/storage/nas.pw", "own"}};
    EXPECT_EQ(after_import("scsi0: nas:a\nscsi1: tank:a\n", own,
                           {{kStorageFile, "cifs: nas \r\n\tnodes n1; n3\r\n\tserver s"}}),
              (Files{{kStorageFile,
                      "cifs: nas \r\n\tnodes n1; n3,n2\r\n\tserver s\n\n"
                      "zfspool: tank\n\tnodes n2\n\tpool t\n\n"}}));
    EXPECT_THAT(
        import_guest("scsi0: nas:a\n", own, {{kStorageFile, "cifs: nas\n\tserver t\n"}}).conflicts,
        ElementsAre("the cluster defines storage 'nas' differently (server)"));
}

TEST(GuestImport, TheClustersLocalStorageMustAcceptTheContent) {
    const Files cluster{{kStorageFile, "dir: local\n\tpath /var/lib/vz\n\tcontent iso,backup\n"}};
    EXPECT_THAT(import_guest("ide2: local:iso/a,media=cdrom\n", {}, cluster).conflicts, IsEmpty());
    EXPECT_THAT(import_guest("scsi0: local:100/a.raw\n", {}, cluster).conflicts,
                ElementsAre(HasSubstr("content images")));
}

TEST(GuestImport, BringsBackupJobsForThisNodesGuestsOnly) {
    const Files own{
        {kStorageFile, "pbs: pbs\n\tserver s\n"},
        {"priv/storage/pbs.pw", "password"},
        {"priv/storage/pbs.enc", "key"},
        {"user.cfg", "pool:p::100::\n"},
        {"jobs.cfg",
         "vzdump: a\n\tall 1\n\tstorage pbs\n\nvzdump: b\n\tpool p\n\nvzdump: c\n\tvmid 555\n\n"
         "realm-sync: d\n"},
        {"vzdump.cron", "0 2 * * 6 root vzdump 100 555 --quiet 1\n"}};
    EXPECT_EQ(after_import("", own, {{"jobs.cfg", "vzdump: a\n\tall 1"}}),
              (Files{{kStorageFile, "pbs: pbs\n\tnodes n2\n\tserver s\n\n"},
                     {"priv/storage/pbs.pw", "password"},
                     {"priv/storage/pbs.enc", "key"},
                     {"jobs.cfg",
                      "vzdump: a\n\tall 1\n\nvzdump: a-n2\n\tnode n2\n\tall 1\n\tstorage pbs\n\n"
                      "vzdump: b\n\tnode n2\n\tvmid 300\n\n"},
                     {"vzdump.cron",
                      "PATH=\"/usr/sbin:/usr/bin:/sbin:/bin\"\n\n"
                      "0 2 * * 6 root vzdump 300 --node n2 --quiet 1\n"}}));
}

TEST(GuestImport, AddsThisNodeToResourceMappings) {
    EXPECT_EQ(after_import("hostpci0: mapping=gpu\n",
                           {{"mapping/pci.cfg", "gpu\n\tmap node=n2\n\tmap node=n1,id=1\n\nnic\n"}},
                           {{"mapping/pci.cfg", "gpu\n\tmap node=n1"}}),
              (Files{{"mapping/pci.cfg", "gpu\n\tmap node=n2\n\tmap node=n1"}}));
}

TEST(GuestImport, NamesWhatCannotComeAlong) {
    const Files own{{kStorageFile, "rbd: ceph\n\tpool p\n"},
                    {"sdn/vnets.cfg", "vnet: lan\n\tzone z\n"},
                    {"user.cfg", "acl:1:/vms/100:a@pve:R:\n"},
                    {"ha/resources.cfg", "vm: 100\n"}};
    const Guest guest{
        "100", "qemu-server",
        "cpu: custom-fast\nnet0: virtio,bridge=lan\nnet1: virtio,bridge=vmbr0\nscsi0: ceph:a\n",
        "[RULES]\nGROUP web\n"};
    const GuestImport import = plan_guest_import("n2", {guest}, {}, own, "");
    EXPECT_THAT(import.missing,
                ElementsAre(HasSubstr("VNet 'lan'"), HasSubstr("CPU model 'fast'"),
                            HasSubstr("security group web"), HasSubstr("ceph.conf")));
    EXPECT_THAT(import.warnings, ElementsAre(HasSubstr("permissions"), HasSubstr("HA")));
}

}  // namespace
}  // namespace cfsgate::pve
