// SPDX-License-Identifier: Apache-2.0
// Renaming and removing references, file by file and across files.
#include "store/pve/references.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "store/pve/node_removal.h"

namespace cfsgate::pve {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

struct ReferenceCase {
    const char* path;
    const char* text;
    const char* renamed;  // n1 to x
    const char* removed;
};

TEST(References, EachFileRefersToNodesInItsOwnWay) {
    for (
        const ReferenceCase& one : std::initializer_list<ReferenceCase>{
            {"storage.cfg", "dir: n1\n\tpath /n1\n\tnodes n11; n1 a-n1\r\n",
             "dir: n1\n\tpath /n1\n\tnodes n11; x a-n1\r\n",
             "dir: n1\n\tpath /n1\n\tnodes n11 a-n1\r\n"},
            {"storage.cfg", "# a\ndir: a\n\tnodes n1\n\n# b\ndir: b",
             "# a\ndir: a\n\tnodes x\n\n# b\ndir: b", "# a\n# b\ndir: b"},
            {"storage.cfg", "dir: local\n\tnodes n1\n", "dir: local\n\tnodes x\n", "dir: local\n"},
            {"ha/groups.cfg", "group: g\n\tnodes n1:2 n2:1", "group: g\n\tnodes x:2 n2:1",
             "group: g\n\tnodes n2:1"},
            {"replication.cfg", "local: 100-0\n\ttarget n1\n", "local: 100-0\n\ttarget x\n", ""},
            {"sdn/zones.cfg", "evpn: z\n\tnodes n1,n2\n\texitnodes n1\n\texitnodes-primary n1\n",
             "evpn: z\n\tnodes x,n2\n\texitnodes x\n\texitnodes-primary x\n",
             "evpn: z\n\tnodes n2\n"},
            {"sdn/controllers.cfg", "bgp: b\n\tnode n1\n", "bgp: b\n\tnode x\n", ""},
            {"sdn/fabrics.cfg",
             "ospf_fabric: n1\n\nospf_node: n1_n1\n\nwireguard_node: w_a\n\tpeers "
             "type=internal,node=n1\n",
             "ospf_fabric: n1\n\nospf_node: n1_x\n\nwireguard_node: w_a\n\tpeers "
             "type=internal,node=x\n",
             "ospf_fabric: n1\n\nwireguard_node: w_a\n"},
            {"sdn/.running-config",
             R"({"zones":{"ids":{"z":{"nodes":{"n2":1,"n1":1},"exitnodes-primary":"n1"}}},"controllers":{"ids":{"b":{"node":"n1"}}},"fabrics":{"ids":{"f_n1":{"id":"f_n1"}}}})",
             R"({"zones":{"ids":{"z":{"nodes":{"n2":1,"x":1},"exitnodes-primary":"x"}}},"controllers":{"ids":{"b":{"node":"x"}}},"fabrics":{"ids":{"f_x":{"id":"f_x"}}}})",
             R"({"zones":{"ids":{"z":{"nodes":{"n2":1}}}},"controllers":{"ids":{}},"fabrics":{"ids":{}}})"},
            {"mapping/pci.cfg", "gpu\n\tmap node=n1,description=a n1\n\tmap node=n2\n",
             "gpu\n\tmap node=x,description=a n1\n\tmap node=n2\n", "gpu\n\tmap node=n2\n"},
            {"user.cfg", "acl:1: nodes//n1/ :a@pam:R:\nacl:1:/nodes/n11:a@pam:R:\npool:n1:n1:::\n",
             "acl:1: nodes//x/ :a@pam:R:\nacl:1:/nodes/n11:a@pam:R:\npool:n1:n1:::\n",
             "acl:1:/nodes/n11:a@pam:R:\npool:n1:n1:::\n"},
            {"vzdump.cron",
             "0 2 * * * root vzdump 1 --node 'n1'\n0 3 * * * root #vzdump -node=n1 --mailto n1\n",
             "0 2 * * * root vzdump 1 --node 'x'\n0 3 * * * root #vzdump -node=x --mailto n1\n",
             ""},
            {"ha/fence.cfg", "device d a b\nconnect d node=n1 p=1\n",
             "device d a b\nconnect d node=x p=1\n", "device d a b\n"},
            {"priv/authorized_keys", "ssh-rsa A root@n1\nssh-rsa B root@n11\nend",
             "ssh-rsa A root@x\nssh-rsa B root@n11\nend", "ssh-rsa B root@n11\nend"},
            {"nodes/n1/ssh_known_hosts", "n1 ssh-rsa A", "x ssh-rsa A", ""}}) {
        EXPECT_EQ(edit_references(one.path, one.text, {Object::Node, {"n1"}, "x"}).value().text,
                  one.renamed);
        EXPECT_EQ(edit_references(one.path, one.text, {Object::Node, {"n1"}}).value().text,
                  one.removed);
    }
}

TEST(References, TheHaManagerFollowsARename) {
    const char* const status =
        R"({"master_node":"n1","node_status":{"n1":"online","x":"gone"},"service_status":{"vm:1":{"node":"n1","failed_nodes":["n1"]}}})";
    EXPECT_EQ(
        edit_references("ha/manager_status", status, {Object::Node, {"n1"}, "x"})->text,
        R"({"master_node":"x","node_status":{"x":"online"},"service_status":{"vm:1":{"node":"x","failed_nodes":["x"]}}})");
}

TEST(References, WhatIsUnclearIsRefusedWithItsLine) {
    for (const auto& [text, message] : Files{
             {"dir: a\ndir: b\n\tnodes n1\n", "storage.cfg: line 2: Proxmox VE reads this header"},
             {"dir: a\r\n\tnodes n1\r\n\r\ndir: b\r\n", "CRLF"},
             {"dir: a\n\tnodes n1\n\tnodes n2\n", "line 3: duplicate key 'nodes'"},
             {"dir: a\n\ndir: a\n\tnodes n1\n", "line 3: 'a' is defined twice"}}) {
        const auto edited = edit_references("storage.cfg", text, {Object::Node, {"n1"}});
        ASSERT_FALSE(edited) << text;
        EXPECT_THAT(edited.error().detail, HasSubstr(message));
    }
    EXPECT_FALSE(
        edit_references("mapping/usb.cfg", "a\n\tmap node=n1,x\n", {Object::Node, {"n1"}}));
    EXPECT_FALSE(edit_references("sdn/.running-config", "{\"n1\":", {Object::Node, {"n1"}}));
}

TEST(NodeRemoval, NamesTheReferencesThatStay) {
    const Files files{{"sdn/zones.cfg", "simple: z\n\tnodes n1\n"},
                      {"ceph.conf", "[mon.n1]\n"},
                      {"storage.cfg", "dir: a\n\n\tnodes n1\n"}};
    const NodeRemoval removal = plan_node_removal({"n1"}, files, {});
    EXPECT_EQ(removal.result, files);
    EXPECT_THAT(removal.remaining, ElementsAre("ceph.conf: [mon.n1]", "sdn/zones.cfg: simple: z",
                                               "storage.cfg: line 3"));
}

TEST(NodeRemoval, DeletesOnlyStoragesThatNothingUses) {
    const std::string used =
        "iscsi: san\n\tnodes n1\n\nlvm: vg\n\tbase san:0.0\n\tnodes n1\n\npbs: pbs\n\tnodes n1\n\n";
    const Files files{
        {"storage.cfg", used + "iscsi: old\n\tnodes n1\n\nlvm: own\n\tbase old:0\n\tnodes n1\n"},
        {"jobs.cfg", "vzdump: a\n\tstorage pbs\n\nvzdump: b\n\tnode n1\n\tstorage own\n"},
        {"mapping/pci.cfg", "gpu\n\tmap node=n1\n\nnic\n\tmap node=n1\n"},
        {"user.cfg", "pool:p:::own,vg:\nacl:1:/storage/own:a@pam:R:\n"}};
    const Guest guest{"200", "qemu-server", "hostpci0: mapping=gpu\n[old]\nscsi0: vg:a\n"};
    const NodeRemoval removal = plan_node_removal({"n1"}, files, {{"n2", {guest}}});
    EXPECT_EQ(removal.result, (Files{{"storage.cfg", used},
                                     {"jobs.cfg", "vzdump: a\n\tstorage pbs\n\n"},
                                     {"mapping/pci.cfg", "gpu\n\tmap node=n1\n\n"},
                                     {"user.cfg", "pool:p:::vg:\n"}}));
    EXPECT_EQ(removal.remaining.size(), 4U);
    EXPECT_EQ(removal.edits.back().path, "storage.cfg");
}

TEST(NodeRemoval, LeavesNothingToTheNextGuestWithTheVmid) {
    const Files files{
        {"user.cfg", "pool:p::100,1000::\npool:q::100::\nacl:1:/vms/100:a@pam:R:\n"},
        {"jobs.cfg", "vzdump: a\n\tvmid 100\n\nvzdump: b\n\tall 1\n\texclude 100\n"},
        {"vzdump.cron", "0 2 * * * root vzdump 100 200 --quiet 1\n0 2 * * * root vzdump 100\n"},
        {"ha/resources.cfg", "vm: 100\n\tstate ignored\n\nvm: 200\n\tgroup g\n"},
        {"ha/groups.cfg", "group: g\n\tnodes n1\n"},
        {"ha/rules.cfg", "node-affinity: r\n\tnodes n2\n\tresources vm:100,vm:200\n"},
        {"replication.cfg", "local: 100-0\n\ttarget n2\n"},
        {"sdn/pve-ipam-state.json",
         R"({"zones":{"z":{"subnets":{"s":{"ips":{"a":{"vmid":100}}}}}}})"}};
    const NodeRemoval removal =
        plan_node_removal({"n1"}, files, {{"n1", {{"100", "qemu-server", "", "[RULES]\n"}}}});
    EXPECT_EQ(
        removal.result,
        (Files{{"user.cfg", "pool:p::1000::\npool:q::::\n"},
               {"jobs.cfg", "vzdump: b\n\tall 1\n"},
               {"vzdump.cron", "0 2 * * * root vzdump 200 --quiet 1\n"},
               {"ha/resources.cfg", "vm: 200\n"},
               {"ha/groups.cfg", ""},
               {"ha/rules.cfg", "node-affinity: r\n\tnodes n2\n\tresources vm:200\n"},
               {"replication.cfg", ""},
               {"sdn/pve-ipam-state.json", R"({"zones":{"z":{"subnets":{"s":{"ips":{}}}}}})"}}));
    EXPECT_THAT(removal.obsolete_files, ElementsAre("firewall/100.fw"));
    EXPECT_THAT(removal.remaining, IsEmpty());
}

TEST(NodeRemoval, KeepsTheReplicationOfARecoveredGuestToAThirdNode) {
    const std::string useful = "local: 100-1\n\ttarget n3\n\tsource n1\n";
    const Files files{{"replication.cfg", "local: 100-0\n\ttarget n2\n\tsource n1\n\n" + useful}};
    EXPECT_EQ(plan_node_removal({"n1"}, files, {{"n2", {{"100", "lxc", ""}}}}).result,
              (Files{{"replication.cfg", useful}}));
}

}  // namespace
}  // namespace cfsgate::pve
