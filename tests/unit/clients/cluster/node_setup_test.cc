// SPDX-License-Identifier: Apache-2.0
// What makes a node usable after a join, and what locks it out after its removal.
#include "clients/cluster/plans/node_setup.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/node/network_probe.h"
#include "clients/cluster/plans/join.h"
#include "clients/cluster/plans/ssh_revocation.h"
#include "clients/cluster/plans/updatecerts.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

class NodeSetup : public testing::Test {
protected:
    NodeSetup() { state.local.is_proxmox = true; }

    Texts planned() const {
        Plan plan;
        add_node_setup(state, files, plan);
        return steps(plan);
    }

    ClusterState state = host_alone("node2", "10.0.0.2");
    NodeSshFiles files{.migration_key = "ssh-rsa ROOT root@node2\n",
                       .host_key = "\nssh-rsa HOST root@installer\n",
                       .shared_authorized_keys = "ssh-rsa ROOT root@clone\n",
                       .published_host_key = "node2 ssh-rsa HOST",
                       .recorded_root_keys = ""};
};

TEST_F(NodeSetup, RepairsSshAndThenReloadsTheApi) {
    EXPECT_EQ(planned(), Texts());
    files.shared_authorized_keys = "ssh-rsa REINSTALLED root@node2\n";
    files.published_host_key = "node2 ssh-rsa REINSTALLED";
    EXPECT_EQ(planned(),
              (Texts{"schedule a reload of pveproxy", "authorize root's SSH key in the cluster",
                     "write /etc/pve/nodes/node2/ssh_known_hosts", "reload pvedaemon and pveproxy",
                     "mark the reload of pveproxy as done"}));
}

TEST_F(NodeSetup, CompletesAnInterruptedReload) {
    state.local.is_api_reload_pending = true;
    EXPECT_THAT(planned(), testing::Contains("reload pvedaemon and pveproxy"));

    const std::string joined = recorded("after-addnode.conf");
    state.member = state.in_sync = true;
    state.configuration = joined;
    EXPECT_EQ(steps(plan_join(state, peer(joined), second())),
              Texts{"update the node's keys and certificates"});
}

TEST_F(NodeSetup, GrantsNoSshAccessOnPlainDebian) {
    state.local.is_proxmox = false;
    files.shared_authorized_keys = files.published_host_key = "";
    facts_of(state).ssh.public_keys = files.migration_key;
    EXPECT_EQ(planned(), Texts{"write /etc/pve/nodes/node2/ssh_root_keys"});
}

TEST(NodeCertificate, UsesTheFirstSearchDomain) {
    EXPECT_EQ(domain_in("nameserver 10.0.0.9\nsearch\tlab.test  example.org\n"), "lab.test");
    EXPECT_EQ(domain_in("search .\n"), "");
}

TEST(JoinChecks, AnUnreachableMemberSaysNothingAboutThisNodesCluster) {
    JoinContact unreachable;
    unreachable.host = "node2";
    unreachable.error = "cannot reach node2 over SSH";
    ClusterState state = member(recorded("after-addnode.conf"));
    state.in_sync = false;
    state.guests = {"100"};
    EXPECT_EQ(problems(plan_join(state, unreachable, {"node1", {}, 1, {{0, {"10.0.0.1"}}}})),
              Texts{unreachable.error});
}

TEST(JoinChecks, TheProxmoxFirewallExplainsAnUnansweredProbe) {
    JoinContact contact = peer(recorded("create-default.conf"));
    contact.network = problems_of_network({.sent = 80}, "from here to 10.0.0.1 (link 0)");
    const ClusterState state = host_alone("node2", "10.0.0.2");
    const Plan refused = plan_join(state, contact, second());
    ASSERT_EQ(problems(refused), Texts{"network"});
    EXPECT_THAT(refused.problems[0].cure, testing::HasSubstr("IN ACCEPT -p udp -dport 5405:5412"));

    contact.info.has_firewall = true;
    const Plan allowed = plan_join(state, contact, second());
    EXPECT_EQ(problems(allowed), Texts());
    EXPECT_THAT(allowed.warnings, testing::ElementsAre(testing::HasSubstr("-p udp -dport 5412")));
}

/// node3 is being removed. node1 and node2 accept its key, under a comment that does not name it.
class KeyRevocation : public testing::Test {
protected:
    KeyRevocation() {
        facts_of(state).ssh = {"ssh-rsa KEY1\n", "ssh-rsa KEY2\nssh-rsa KEY3 old-name\n"};
        state.nodes["node2"].facts.emplace().ssh = {"ssh-rsa KEY2\n", "no-pty ssh-rsa KEY3\n"};
        records.root_keys["node3"] = "ssh-rsa KEY3 root@template\n";
    }

    Plan planned() const {
        Plan plan;
        plan.steps = {committed(KeepSnapshot{"before"}), committed(RotateTicketKey{})};
        add_ssh_revocation(state, {"node3"}, records, plan);
        EXPECT_TRUE(plan.steps.front().action.is<KeepSnapshot>());
        EXPECT_TRUE(plan.steps.back().action.is<RotateTicketKey>());
        plan.steps.erase(plan.steps.begin());
        plan.steps.pop_back();
        return plan;
    }

    ClusterState state = member(recorded("after-addnode.conf"));
    SshKeyRecords records;
};

TEST_F(KeyRevocation, IsByValueOnEachMember) {
    const Plan plan = planned();
    EXPECT_EQ(steps(plan),
              (Texts{"revoke the SSH key of node3", "revoke the SSH key of node3 on node2"}));
    EXPECT_EQ(plan.steps.at(1).action.as<RevokeSshKey>()->key, "KEY3");
    EXPECT_EQ(plan.notes, Texts());
}

TEST_F(KeyRevocation, NeedsNoSshOnProxmoxAndFindsAnUnrecordedKeyByItsComment) {
    facts_of(state).ssh = {"ssh-rsa KEY1\n", "", true};
    state.nodes["node2"].facts.reset();
    records = {"ssh-rsa KEY2 root@node2\nssh-rsa KEY3 root@node3\n", {}};
    EXPECT_EQ(steps(planned()),
              Texts{"revoke the SSH key of node3 in /etc/pve/priv/authorized_keys"});
    EXPECT_EQ(planned().notes, Texts());
}

TEST_F(KeyRevocation, KeepsAndReportsAKeyThatAMemberShares) {
    state.nodes["node2"].facts.value().ssh.public_keys = "ssh-rsa KEY3 root@node3\n";
    EXPECT_EQ(steps(planned()), Texts());
    EXPECT_THAT(planned().notes,
                testing::ElementsAre(testing::AllOf(
                    testing::HasSubstr("node3 can still log in as root on node1, node2"),
                    testing::HasSubstr(ssh_key_fingerprint("KEY3")),
                    testing::HasSubstr("also root's key on node2"))));
}

TEST_F(KeyRevocation, AccountsForAnUnreachableMember) {
    state.nodes["node2"].facts.reset();
    EXPECT_EQ(steps(planned()), Texts()) << "node2 could be a clone of node3";
    records.root_keys["node2"] = "ssh-rsa KEY2\n";
    EXPECT_EQ(steps(planned()), Texts{"revoke the SSH key of node3"});
    EXPECT_THAT(planned().notes, testing::ElementsAre(testing::HasSubstr("as root on node2")));
}

TEST_F(KeyRevocation, ReportsAKeyThatItCannotIdentify) {
    records.root_keys.clear();
    EXPECT_EQ(steps(planned()), Texts());
    EXPECT_THAT(planned().notes, testing::ElementsAre(testing::HasSubstr("cannot identify")));
}

}  // namespace
}  // namespace cfsgate::clients
