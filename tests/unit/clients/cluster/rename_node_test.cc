// SPDX-License-Identifier: Apache-2.0
// Another name for a node of a cluster that runs.
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

Renaming as_it_is() {
    Renaming wanted;
    wanted.from = wanted.saved_name = "node1";
    wanted.to = "alpha";
    wanted.resolves = wanted.has_old_directory = true;
    wanted.files = {{"storage.cfg", "nfs: nas\n\tnodes node1,node2\n"}, {"jobs.cfg", ""}};
    return wanted;
}

TEST(PlanRenameNode, TheDaemonRestartsWhenAllElseHasTheName) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    const Plan plan = plan_rename_node(host, as_it_is());
    EXPECT_EQ(
        steps(plan),
        (Texts{
            snapshot_step("rename-node-"), "apply corosync.conf version 3 on all members",
            "rename node1 to alpha in /etc/hosts on node2", "rename node1 to alpha in storage.cfg",
            "move the directory nodes/node1 to nodes/alpha", "rename node1 to alpha in /etc/hosts",
            "write /etc/hostname", "set the host name to alpha", "restart cfsgated",
            "wait until this node has quorum and is in sync",
            "rename the RRD files of node1 to alpha",
            "rename the RRD files of node1 to alpha on node2", "restart the running HA services",
            "update the node's keys and certificates", "restart the Proxmox VE services"}));
}

TEST(PlanRenameNode, GoesOnWhereItWasInterrupted) {
    ClusterState host = member(with_name(recorded("after-addnode.conf"), "node1", "alpha").value());
    Renaming wanted = as_it_is();
    wanted.files.clear();
    wanted.has_old_directory = false;
    wanted.has_new_directory = true;
    wanted.saved_name = "alpha";
    const Texts rest = steps(plan_rename_node(host, wanted));
    EXPECT_EQ(std::count(rest.begin(), rest.end(), "restart cfsgated"), 1);
    EXPECT_EQ(std::count(rest.begin(), rest.end(), "apply corosync.conf version 4 on all members"),
              0);
    host.local.name = "alpha";
    set_online(host, {"alpha", "node2"});
    EXPECT_EQ(steps(plan_rename_node(host, wanted)).back(), "restart the Proxmox VE services");
    wanted.has_certificate = true;
    EXPECT_TRUE(steps(plan_rename_node(host, wanted)).empty());
}

TEST(PlanRenameNode, NamesWhatStandsInTheWay) {
    ClusterState host = member(recorded("after-addnode.conf"));
    Renaming wanted = as_it_is();
    wanted.resolves = false;
    wanted.has_new_directory = true;
    wanted.files = {{"ceph.conf", "[mon.node1]\n"},
                    {"sdn/.lock", "token"},
                    {"sdn/zones.cfg", "simple: z\n\tnodes node1\n"},
                    {"storage.cfg", "dir: a\n\n\tnodes node1\n"}};
    wanted.old_guests = {{"100", "qemu-server", "", "", true}};
    EXPECT_EQ(problems(plan_rename_node(host, wanted)),
              (Texts{"alpha does not resolve to an address of this host", "running", "ceph",
                     "references", "/etc/pve/nodes/alpha exists already", "sdn-lock"}));
    wanted.to = "node2";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)),
              Texts{"node2 is the name of another member"});
    wanted = as_it_is();
    host.local.name = "node2";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)), Texts{"cannot rename node1 from node2"});
    wanted.from = "node9";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)),
              Texts{"node9 is not a member of the cluster"});
}

TEST(PlanRenameNode, HaGuestsMoveOnlyWhileHaIsStoppedOnEveryNode) {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.nodes["node1"].ha = HaState{true, false, {"vm:100"}};
    host.nodes["node2"].ha = HaState{};
    Renaming wanted = as_it_is();
    wanted.old_guests = {{"100", "qemu-server", ""}};
    wanted.files["ha/resources.cfg"] = "vm: 100\n";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)),
              Texts{"HA manages guests on this node: vm:100"});
    wanted.may_stop_ha = true;
    const Texts all = steps(validated(host, with_ha_stopped(host, plan_rename_node(host, wanted))));
    EXPECT_EQ(Texts(all.begin(), all.begin() + 6),
              (Texts{"stop pve-ha-lrm", "stop pve-ha-lrm on node2", "stop pve-ha-crm",
                     "stop pve-ha-crm on node2", snapshot_step("rename-node-"),
                     "rename node1 to alpha in ha/manager_status"}));
    wanted.may_stop_ha = false;
    wanted.files["ha/resources.cfg"] = "vm: 100\n\tstate ignored\n";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)), Texts{});
}

TEST(PlanRenameNode, ALinkThatUsesTheOldNameGetsItsAddress) {
    const ClusterState host =
        member(replaced(recorded("after-addnode.conf"), "10.0.0.1", "node1.lab"));
    Renaming wanted = as_it_is();
    EXPECT_EQ(problems(plan_rename_node(host, wanted)).size(), 1U);
    wanted.link_names = {{"node1.lab", {"fd00::1", "10.0.0.1"}}};
    const Plan plan = plan_rename_node(host, wanted);
    ASSERT_NE(final_configuration(plan), nullptr);
    EXPECT_EQ(*final_configuration(plan),
              with_name(recorded("after-addnode.conf"), "node1", "alpha").value());
}

TEST(PlanRenameNode, AStandaloneHostMergesDirectoriesOnlyWithoutLoss) {
    Renaming wanted = as_it_is();
    wanted.has_new_directory = true;
    wanted.new_guests = {{"100", "lxc", ""}};
    EXPECT_EQ(problems(plan_rename_node(host_alone(), wanted)), Texts{"guests"});
    EXPECT_EQ(problems(plan_rename_node(host_alone("alpha"), wanted)), Texts{});
    wanted.conflicts = {"host.fw"};
    EXPECT_EQ(problems(plan_rename_node(host_alone("alpha"), wanted)),
              Texts{"these files differ between nodes/node1 and nodes/alpha: host.fw"});
}

}  // namespace
}  // namespace cfsgate::clients
