// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_recovery.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cfsgate::pve {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

RecoveryCheck recover_on_n2(const std::string& configuration, const std::string& replication = "") {
    const Files files{
        {"storage.cfg",
         "zfspool: tank\n\nlvm: san\n\tshared\n\nnfs: nas\n\nnfs: own\n\tnodes n1\n\nnfs: off\n"
         "\tdisable\n\nplugin: other\n\nlvm: above\n\tshared 1\n\tbase own:0\n\n"
         "dir: joined\nlvm: next\n\tshared\n"},
        {"mapping/pci.cfg", "gpu\n\tmap node=n1\n\nnic\n\tmap node=n1\n\tmap id=1:2,node=n2\n"},
        {"replication.cfg", replication}};
    const bool is_container = configuration.starts_with("arch:");
    return check_recovery({"100", is_container ? "lxc" : "qemu-server", configuration}, "n2",
                          files);
}

TEST(GuestRecovery, WhatIsNotKnownToBeOnTheTargetIsAnObstacle) {
    for (const char* const configuration : {"scsi0: tank:a",
                                            "scsi0:file=tank:a",
                                            "sata0: size=1G,volume=tank:a",
                                            "ide0: a.raw",
                                            "scsi0: /dev/disk/by-id/x",
                                            "scsi0: unknown:a",
                                            "scsi0: other:a",
                                            "scsi0: own:a",
                                            "scsi0: off:a",
                                            "scsi0: joined:a",
                                            "scsi0: above:a",
                                            "vmstate: tank:a",
                                            "efidisk0: local:100/a.raw",
                                            "[PENDING]\nscsi1: tank:a",
                                            "hostpci0: 0000:01:00.0",
                                            "hostpci0: mapping=gpu",
                                            "usb0: host=1-2",
                                            "serial0: /dev/ttyS0",
                                            "virtiofs0: share",
                                            "scsi0: nas:a,nas:b",
                                            "scsi0 tank:a",
                                            "arch: amd64\nmp0: /srv,mp=/srv",
                                            "arch: amd64\ndev0: /dev/ttyUSB0",
                                            "arch: amd64\nlock: migrate",
                                            "arch: amd64\nlxc.mount.entry = /a a none bind",
                                            "arch: amd64\nrootfs: tank:a"}) {
        EXPECT_EQ(recover_on_n2(configuration).obstacles.size(), 1U) << configuration;
    }
}

TEST(GuestRecovery, DevicesOfEveryKernelAndOptionalMountsAreNoObstacle) {
    for (const std::string line :
         {"dev0: /dev/net/tun", "dev0: path=/dev/fuse,mode=0666",
          "lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file"}) {
        const RecoveryCheck check = recover_on_n2("arch: amd64\n" + line);
        EXPECT_TRUE(check.obstacles.empty() && check.warnings.empty()) << line;
    }
    const RecoveryCheck optional =
        recover_on_n2("arch: amd64\nlxc.mount.entry: /dev/ttyUSB7 dev/a none bind,optional");
    EXPECT_THAT(optional.obstacles, IsEmpty());
    EXPECT_THAT(optional.warnings, ElementsAre(HasSubstr("/dev/ttyUSB7")));
}

TEST(GuestRecovery, ALockIsNamed) {
    EXPECT_THAT(recover_on_n2("lock: backup").warnings, ElementsAre(HasSubstr("qm unlock 100")));
}

TEST(GuestRecovery, SharedAndPortableResourcesAreNoObstacle) {
    for (const char* const configuration :
         {"scsi0: san:a", "virtio0: nas:100/a.raw,size=1G", "scsi0: /dev/mapper/x,shared=on",
          "ide2: none,media=cdrom", "ide2: tank:vm-100-cloudinit,media=cdrom", "#scsi0: tank:a",
          "hostpci0: mapping=nic", "usb0: spice", "serial0: socket", "scsihw: lsi",
          "vmstatestorage: tank", "[special:cloudinit]\nide0: tank:a",
          "arch: amd64\nmp0: /srv,mp=/srv,shared=1\nlxc.mount.entry: tmpfs a tmpfs defaults"}) {
        const RecoveryCheck check = recover_on_n2(configuration);
        EXPECT_THAT(check.obstacles, IsEmpty()) << configuration;
        EXPECT_THAT(check.warnings, IsEmpty()) << configuration;
    }
}

TEST(GuestRecovery, WhatTheGuestCanDoWithoutIsAWarning) {
    for (const char* const configuration :
         {"unused0: tank:a", "[old]\nscsi0: tank:a\n[older]\nscsi0: tank:a",
          "ide2: local:iso/a.iso,media=cdrom", "hookscript: local:snippets/a"}) {
        const RecoveryCheck check = recover_on_n2(configuration);
        EXPECT_THAT(check.obstacles, IsEmpty()) << configuration;
        EXPECT_EQ(check.warnings.size(), 1U) << configuration;
    }
}

TEST(GuestRecovery, AReplicaOnTheTargetReplacesALocalDisk) {
    const std::string job = "local: 100-0\n\ttarget n2\n";
    const RecoveryCheck check = recover_on_n2("scsi0: tank:a", job);
    EXPECT_THAT(check.obstacles, IsEmpty());
    EXPECT_THAT(check.warnings, ElementsAre(HasSubstr("since the last replication")));
    for (const char* const configuration :
         {"scsi0: tank:a,replicate=no", "scsi0: local:100/a.raw", "vmstate: tank:a"}) {
        EXPECT_EQ(recover_on_n2(configuration, job).obstacles.size(), 1U) << configuration;
    }
    for (const std::string& other : {job + "\tdisable\n", job + "\tremove_job full\n",
                                     std::string("local: 1000-0\n\ttarget n2\n")}) {
        EXPECT_EQ(recover_on_n2("scsi0: tank:a", other).obstacles.size(), 1U) << other;
    }
    EXPECT_THAT(recover_on_n2("scsi0: tank:a", "local: 100-0\n\ttarget n3\n").other_replicas,
                ElementsAre("n3"));
}

}  // namespace
}  // namespace cfsgate::pve
