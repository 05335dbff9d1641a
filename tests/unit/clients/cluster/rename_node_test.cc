// SPDX-License-Identifier: Apache-2.0
// Another name for a node of a cluster that runs.
#include <algorithm>

#include <gtest/gtest.h>

#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/plans/plans.h"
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
    const Host host = member(recorded("after-addnode.conf"));
    const Plan plan = plan_rename_node(host, as_it_is());
    const std::string hosts = "s/([[:space:]])node1([.[:space:]]|$)/\\1alpha\\2/g";
    const Texts made = steps(plan);
    EXPECT_EQ(Texts(made.begin(), made.end() - 2),
              (Texts{"keep the tree as it is now: snapshot rename-node-TIME",
                     "run on 10.0.0.2: sed -E -i '" + hosts + "' /etc/hosts",
                     "change node1 to alpha in storage.cfg",
                     "give version 3 of corosync.conf to all members",
                     "move the directory nodes/node1 to nodes/alpha",
                     "run sed -E -i " + hosts + " /etc/hosts", "write /etc/hostname",
                     "run hostname alpha", "run systemctl restart cfsgated",
                     "wait until this node has quorum and the cluster's tree"}));
    EXPECT_EQ(made.back(), "run cfsgate cluster updatecerts");
}

TEST(PlanRenameNode, GoesOnWhereItWasInterrupted) {
    Host host = member(with_name(recorded("after-addnode.conf"), "node1", "alpha").value());
    Renaming wanted = as_it_is();
    wanted.files.clear();
    wanted.has_old_directory = false;
    wanted.has_new_directory = true;
    wanted.saved_name = "alpha";
    const Texts rest = steps(plan_rename_node(host, wanted));
    EXPECT_EQ(std::count(rest.begin(), rest.end(), "run systemctl restart cfsgated"), 1);
    EXPECT_EQ(
        std::count(rest.begin(), rest.end(), "give version 4 of corosync.conf to all members"), 0);
    host.name = "alpha";
    EXPECT_EQ(steps(plan_rename_node(host, wanted)).back(), "run cfsgate cluster updatecerts");
    wanted.has_certificate = true;
    EXPECT_TRUE(steps(plan_rename_node(host, wanted)).empty());
}

TEST(PlanRenameNode, NamesWhatStandsInTheWay) {
    Host host = member(recorded("after-addnode.conf"));
    host.agents = {{"node1", {true, {"vm:100"}}}};
    Renaming wanted = as_it_is();
    wanted.resolves = false;
    wanted.has_ceph = wanted.has_new_directory = true;
    wanted.running = {{"100", "qemu-server", ""}};
    EXPECT_EQ(
        problems(plan_rename_node(host, wanted)),
        (Texts{"the tree has a directory nodes/alpha already",
               "alpha does not resolve to an address of this host", "running", "ceph", "ha"}));
    wanted.to = "node2";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)), Texts{"node2 is another member"});
    wanted = as_it_is();
    host.name = "node2";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)),
              Texts{"this is node2, and a node is renamed on itself"});
    wanted.from = "node9";
    EXPECT_EQ(problems(plan_rename_node(host, wanted)), Texts{"node9 is no member of the cluster"});
}

}  // namespace
}  // namespace cfsgate::clients
