// SPDX-License-Identifier: Apache-2.0
// Another name for a node of a cluster that runs.
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "clients/cluster/formats/node_names.h"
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

TEST(NodeNames, ChangeWhereANodeIsMeant) {
    const auto renamed = [](const std::string& path, const std::string& text) {
        return with_node_renamed(path, text, "n1", "alpha");
    };
    EXPECT_EQ(renamed("storage.cfg", "dir: n1\n\tpath /n1\n\tnodes n11,n1,x-n1\n"),
              "dir: n1\n\tpath /n1\n\tnodes n11,alpha,x-n1\n");
    EXPECT_EQ(renamed("ha/groups.cfg", "group: g\n\tnodes n1:2,n2"),
              "group: g\n\tnodes alpha:2,n2");
    EXPECT_EQ(renamed("mapping/pci.cfg", "gpu\n\tmap id=1:2,node=n1,path=0:1\n"),
              "gpu\n\tmap id=1:2,node=alpha,path=0:1\n");
    EXPECT_EQ(renamed("user.cfg", "acl:1:/nodes/n1:a@pam:Admin:\nacl:1:/nodes/n11:a@pam:Admin:\n"),
              "acl:1:/nodes/alpha:a@pam:Admin:\nacl:1:/nodes/n11:a@pam:Admin:\n");
    EXPECT_EQ(renamed("priv/authorized_keys", "ssh-rsa AAAA root@n1\nssh-rsa BBBB root@n11\n"),
              "ssh-rsa AAAA root@alpha\nssh-rsa BBBB root@n11\n");
    EXPECT_EQ(renamed("nodes/n1/ssh_known_hosts", "n1 ssh-rsa AAAA"), "alpha ssh-rsa AAAA");
}

TEST(NodeNames, AreFoundAsWholeWords) {
    EXPECT_TRUE(is_in_hosts("::1 localhost\n10.0.0.1\tn1.lab n1\n", "n1"));
    EXPECT_FALSE(is_in_hosts("10.0.0.1 n1-ilo n11 # n1\n", "n1"));
    EXPECT_TRUE(has_word("[mon.n1]\n", "n1"));
    EXPECT_FALSE(has_word("[mon.n1-a]\nhost = n11\n", "n1"));
}

TEST(PlanRenameNode, TheDaemonRestartsWhenAllElseHasTheName) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    const Plan plan = plan_rename_node(host, as_it_is());
    const Texts made = steps(plan);
    EXPECT_EQ(
        Texts(made.begin(), made.end() - 2),
        (Texts{
            snapshot_step("rename-node-"), "rename node1 to alpha in /etc/hosts on node2",
            "rename node1 to alpha in storage.cfg", "apply corosync.conf version 3 on all members",
            "move the directory nodes/node1 to nodes/alpha", "rename node1 to alpha in /etc/hosts",
            "write /etc/hostname", "set the host name to alpha", "restart cfsgated",
            "wait until this node has quorum and is in sync"}));
    EXPECT_EQ(made.back(), "update the node's keys and certificates");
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
    EXPECT_EQ(steps(plan_rename_node(host, wanted)).back(),
              "update the node's keys and certificates");
    wanted.has_certificate = true;
    EXPECT_TRUE(steps(plan_rename_node(host, wanted)).empty());
}

TEST(PlanRenameNode, NamesWhatStandsInTheWay) {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.nodes["node1"].ha = HaState{true, false, {"vm:100"}};
    Renaming wanted = as_it_is();
    wanted.resolves = false;
    wanted.has_ceph = wanted.has_new_directory = true;
    wanted.running = {{"100", "qemu-server", ""}};
    EXPECT_EQ(
        problems(plan_rename_node(host, wanted)),
        (Texts{"/etc/pve/nodes/alpha exists already",
               "alpha does not resolve to an address of this host", "running", "ceph", "ha"}));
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

}  // namespace
}  // namespace cfsgate::clients
