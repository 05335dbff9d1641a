// SPDX-License-Identifier: Apache-2.0
// Guests that must not be moved or renumbered.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/plans/guests_take.h"
#include "clients/cluster/plans/keep_guests.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

using testing::HasSubstr;

/// Takes VM 100 and container 101 from node3.
Plan take_with_ha(const std::string& resources) {
    const std::vector<Guest> guests{{"100", "qemu-server", ""}, {"101", "lxc", ""}};
    return plan_guests_take(member(make_configuration(cluster())), "node3", "node1", guests,
                            {{"ha/resources.cfg", resources}});
}

TEST(GuestsTake, AnOverrideMovesOneGuestButNoManagedOne) {
    const std::string disk = "scsi0: /dev/sdb\n";
    const Plan plan = plan_guests_take(
        member(make_configuration(cluster())), "node3", "node1",
        {{"100", "qemu-server", disk}, {"101", "qemu-server", disk}, {"102", "qemu-server", disk}},
        {{"ha/resources.cfg", "vm: 102\n"}}, {"guest-100", "guest-102"});
    ASSERT_EQ(plan.steps.size(), 1U);
    EXPECT_THAT(describe(plan.steps[0].action), HasSubstr("100.conf"));
    EXPECT_THAT(plan.warnings, testing::ElementsAre(HasSubstr("/dev/sdb")));
    EXPECT_THAT(plan.notes.at(0), HasSubstr("--allow guest-101"));
}

TEST(GuestsTakeWithHa, LeavesAManagedGuestAndSaysSo) {
    for (const char* const resources :
         {"vm: 100", "VM:100 \r\n", "vm: 100\n\tstate stopped\n", "vm: 100\n\tstate disabled\n",
          "vm: 100\n\t# state ignored\n", "vm: 100\n\tcomment state ignored\n",
          "vm: 100\n\n\tstate ignored\n", "vm: 100\n\tstate started\n\tstate ignored\n",
          "vm: 100\n\tstate ignored\n\nvm: 100\n"}) {
        SCOPED_TRACE(resources);
        const Plan plan = take_with_ha(resources);
        ASSERT_EQ(plan.steps.size(), 1U);
        EXPECT_THAT(describe(plan.steps[0].action), HasSubstr("101.conf"));
        ASSERT_EQ(plan.notes.size(), 1U);
        EXPECT_THAT(plan.notes[0], HasSubstr("ha-manager set vm:100 --state ignored"));
    }
}

TEST(GuestsTakeWithHa, MovesIgnoredAndUnmanagedGuests) {
    for (const char* const resources :
         {"", "vm: 1000\n", "#vm: 100\n", "vm: 100\n \n# note\n  state  ignored \r\n"}) {
        EXPECT_EQ(take_with_ha(resources).steps.size(), 2U) << resources;
    }
}

TEST(GuestsTakeWithHa, FailsIfEveryGuestIsManaged) {
    EXPECT_EQ(problems(take_with_ha("vm: 100\n\nct: 101\n")),
              (Texts{"guest 100 is managed by HA and is not moved",
                     "guest 101 is managed by HA and is not moved"}));
}

KeptGuests renumber_100(const std::string& configuration) {
    return keep_guests("node2", {{{"100", "qemu-server", configuration}}, ""}, {{100}, "", ""},
                       TakenIds::Renumber);
}

TEST(Renumber, RefusesAGuestWithVolumes) {
    for (const char* const configuration :
         {"scsi0: lvm:vm-100-disk-0,size=8G\n", "virtio1:lvm:vm-100-disk-0",
          "sata0: size=8G,file=lvm:vm-100-disk-0\n", "unused0: local:100/vm-100-disk-0.raw\n",
          "efidisk0: lvm:vm-100-disk-0\n", "tpmstate0: lvm:vm-100-disk-0\n",
          "ide2: lvm:vm-100-cloudinit,media=cdrom\n", "vmstate: lvm:vm-100-state-suspend\n",
          "memory: 8\n\n[before]\nscsi0: lvm:vm-100-disk-0\n",
          "[PENDING]\nscsi1: lvm:vm-100-disk-1\n", "rootfs: zfs:subvol-100-disk-0\n",
          "mp0: mp=/srv,volume=zfs:subvol-100-disk-1\n", "scsi0: /dev/pve/vm-100-disk-0\n"}) {
        SCOPED_TRACE(configuration);
        const KeptGuests kept = renumber_100(configuration);
        EXPECT_TRUE(kept.actions.empty());
        ASSERT_EQ(kept.problems.size(), 1U);
        EXPECT_EQ(kept.problems[0].name, "") << "--allow must not override it";
        EXPECT_THAT(kept.problems[0].text, HasSubstr("-100-"));
    }
}

TEST(Renumber, AcceptsAGuestThatOwnsNoVolume) {
    const KeptGuests kept = renumber_100(
        "#scsi0: lvm:vm-100-disk-0\nide0: none,media=cdrom\nide1: cdrom,media=cdrom\nide2: "
        "local:iso/debian.iso,media=cdrom\nscsihw: virtio-scsi-pci\nscsi1: "
        "/dev/disk/by-path/pci-0000:00:17.0-ata-1\nmp0: /srv,mp=/srv\nvmstatestorage: lvm\n");
    EXPECT_TRUE(kept.problems.empty());
    ASSERT_EQ(kept.actions.size(), 1U);
    EXPECT_THAT(describe(kept.actions[0]), HasSubstr("101.conf"));
}

}  // namespace
}  // namespace cfsgate::clients
