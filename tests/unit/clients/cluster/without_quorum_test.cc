// SPDX-License-Identifier: Apache-2.0
// A cluster that does not run: missing nodes, and a corosync that does not start.
#include <gtest/gtest.h>

#include "clients/cluster/plans/edit.h"
#include "clients/cluster/plans/forced_quorum.h"
#include "clients/cluster/plans/link_changes.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/cluster/plans/remove.h"
#include "clients/cluster/plans/rename_node.h"
#include "clients/cluster/plans/repair_configuration.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

ClusterState alone_of_two() {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.quorate = host.in_sync = false;
    set_online(host, {"node1"});
    return host;
}

/// Of three nodes, two of which are gone for good, while their votes do not count.
ClusterState forced_alone() {
    ClusterState host = member(
        with_member(recorded("after-addnode.conf"), {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value());
    set_online(host, {"node1"});
    return host;
}

Result<std::vector<std::string>> resolve_numbers(const std::string& address) {
    if (address.find_first_not_of("0123456789.") == std::string::npos) return std::vector{address};
    return fail(Errno::NotFound, "unknown");
}

TEST(PlanForceQuorum, AsksForWhatNobodyCanSeeFromHere) {
    Plan plan = plan_force_quorum(alone_of_two(), 30);
    EXPECT_EQ(problems(plan), Texts{"apart"});
    EXPECT_NE(plan.problems[0].text.find("powered off: node2."), std::string::npos);
    plan.problems.clear();
    EXPECT_EQ(steps(plan), (Texts{"save a snapshot and force quorum for 30 minutes",
                                  "wait until this node has quorum and is in sync"}));
}

TEST(PlanForceQuorum, DoesNothingWhereVotesAreNotWhatIsMissing) {
    ClusterState host = alone_of_two();
    set_online(host, {"node1", "node2"});
    EXPECT_EQ(problems(plan_force_quorum(host, 30)).size(), 1U);
    host.quorate = true;
    EXPECT_TRUE(steps(plan_force_quorum(host, 30)).empty());
    EXPECT_EQ(problems(plan_force_quorum(host_alone(), 30)).size(), 1U);
}

TEST(VotesAfterAChange, ForcedQuorumIsNotLost) {
    const ClusterState host = forced_alone();
    const Texts refused{"1 of 3"};
    const NewMember fourth{"node4", {}, 0, {{0, {"10.0.0.4"}}}};
    const NodeAddresses second{{"node1", "10.1.0.1"}, {"node2", "10.1.0.2"}, {"node3", "10.1.0.3"}};
    Renaming renaming;
    renaming.from = renaming.saved_name = "node1";
    renaming.to = "alpha";
    renaming.resolves = true;
    for (const Plan& made :
         {plan_addnode(host, fourth), plan_link_add(host, 1, second, 0),
          plan_link_priority(host, 0, 7), plan_link_address(host, 0, {{"node1", "10.1.0.1"}}),
          plan_rename_node(host, renaming)}) {
        EXPECT_EQ(quorum_losses(host, made), refused) << made.done;
    }
    EXPECT_EQ(quorum_losses(host, plan_remove(host, {"node2"}, {}, std::nullopt)), Texts{"1 of 2"});
    EXPECT_EQ(quorum_losses(host, plan_remove(host, {"node2", "node3"}, {}, std::nullopt)),
              Texts());

    const ClusterState whole = member(recorded("after-addnode.conf"));
    EXPECT_EQ(quorum_losses(whole, plan_rename_node(whole, renaming)), Texts())
        << "the node is there by its old name";
}

TEST(VotesAfterAChange, OthersMayNotGetTooMany) {
    ClusterState host = member(recorded("after-addnode.conf"));
    set_online(host, {"node1"});
    const std::string text =
        replaced(*host.configuration, "quorum_votes: 1\n    ring0_addr: 10.0.0.2",
                 "quorum_votes: 2\n    ring0_addr: 10.0.0.2");
    for (const Plan& made : {plan_edit(host, text), plan_votes(host, "node2", 2)}) {
        EXPECT_EQ(quorum_losses(host, made), Texts{"1 of 3"});
    }
}

TEST(VotesAfterAChange, OneOfTwoIsEnoughWithTwoNode) {
    ClusterState host = member(recorded("after-addnode.conf"));
    set_online(host, {"node1"});
    EXPECT_EQ(quorum_losses(host, plan_link_priority(host, 0, 7)), Texts{"1 of 2"});
    host.configuration = replaced(*host.configuration, "provider: corosync_votequorum",
                                  "provider: corosync_votequorum\n  two_node: 1");
    EXPECT_EQ(quorum_losses(host, plan_link_priority(host, 0, 7)), Texts());
}

TEST(VotesAfterAChange, HalfIsEnoughWithATieBreaker) {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.configuration = replaced(*host.configuration, "provider: corosync_votequorum",
                                  "provider: corosync_votequorum\n  auto_tie_breaker: 1");
    set_online(host, {"node1"});
    EXPECT_EQ(quorum_losses(host, plan_link_priority(host, 0, 7)), Texts());
    set_online(host, {"node2"});
    EXPECT_EQ(quorum_losses(host, plan_link_priority(host, 0, 7)).size(), 1U);
}

// corosync reads its configuration again then, and expects the votes of all nodes that are left on the list.
TEST(PlanRemove, DoesNotTakeTheForcedQuorumAway) {
    const ClusterState host = forced_alone();
    const Texts refused{"1 of 2"};
    EXPECT_EQ(quorum_losses(host, plan_remove(host, {"node2"}, {}, std::nullopt)), refused);
    EXPECT_EQ(quorum_losses(host, plan_delnode(host, {"node2"})), refused);
    EXPECT_EQ(quorum_losses(host, plan_rekey(host, kNewKey)), Texts{"1 of 3"});
    // The keys are still to do, and they take a reload too.
    ClusterState half_way = host;
    half_way.configuration = without_member(*host.configuration, "node2").value();
    Traces traces;
    traces.directories = {"node2"};
    EXPECT_EQ(quorum_losses(half_way, plan_remove(half_way, {"node2"}, traces, kNewKey)), refused);
    EXPECT_EQ(problems(plan_remove(half_way, {"node2"}, traces, kNewKey)), Texts{"absent"});
}

TEST(PlanRemove, AllThatAreGoneGoTogether) {
    Traces traces;
    traces.files = {{"storage.cfg", "nfs: a\n\tnodes node1,node2,node3\n"}};
    traces.directories = {"node2", "node3"};
    const Plan plan = plan_remove(forced_alone(), {"node2", "node3"}, traces, std::nullopt);
    EXPECT_EQ(steps(plan), (Texts{snapshot_step("removal-of-node2-node3-"),
                                  "apply corosync.conf version 5 on all members",
                                  "remove node2, node3 from storage.cfg",
                                  "delete the directory /etc/pve/nodes/node2",
                                  "delete the directory /etc/pve/nodes/node3"}));
    const auto left = parse_corosync_conf(plan.steps[1].action.as<ChangeConfiguration>()->text);
    EXPECT_EQ(members_of(*left).size(), 1U);
    EXPECT_EQ(steps(plan_delnode(forced_alone(), {"node2", "node3"})),
              Texts{"apply corosync.conf version 5 on all members"});
}

TEST(PlanRemove, ADeadQuorumDeviceGoesWithTheDeadNodes) {
    ClusterState host = alone_of_two();
    host.quorate = host.in_sync = true;
    host.configuration = with_device(*host.configuration, {"10.0.0.9", "ffsplit", 1}).value();
    EXPECT_EQ(quorum_losses(host, plan_qdevice_remove(host)), Texts{"1 of 2"});
    const std::string snapshot = snapshot_step("removal-of-node2-");
    const Plan plan = plan_remove(host, {"node2"}, {}, std::nullopt);
    EXPECT_EQ(steps(plan), (Texts{snapshot, "apply corosync.conf version 5 on all members",
                                  "stop corosync-qdevice", "delete the QDevice certificate"}));
    const auto left = parse_corosync_conf(plan.steps[1].action.as<ChangeConfiguration>()->text);
    EXPECT_EQ(members_of(*left).size(), 1U);
    EXPECT_TRUE(left->section("quorum").section("device").name.empty());
    host.qdevice_votes = true;
    EXPECT_EQ(steps(plan_remove(host, {"node2"}, {}, std::nullopt)),
              (Texts{snapshot, "save the QDevice settings and certificate",
                     "apply corosync.conf version 5 on all members", "stop corosync-qdevice"}));
}

TEST(PlanQdevice, IsRemovedWithoutNodesThatAreAway) {
    ClusterState host = forced_alone();
    set_online(host, {"node1", "node2"});
    host.configuration = with_device(*host.configuration, {"10.0.0.9", "lms", 2}).value();
    const Plan plan = plan_qdevice_remove(host);
    EXPECT_EQ(steps(plan),
              (Texts{"apply corosync.conf version 5 on all members",
                     "stop corosync-qdevice on node2", "delete the QDevice certificate on node2",
                     "stop corosync-qdevice", "delete the QDevice certificate"}));
    EXPECT_EQ(plan.notes, Texts{"when node3 is back, run 'cfsgate cluster qdevice-remove' on it to "
                                "stop its corosync-qdevice"});
}

TEST(PlanDelnode, ANodeWithoutItsDaemonMayStillHaveTheVoteThatIsNeeded) {
    // node2 is off. Of node3 only corosync runs.
    const ClusterState host = forced_alone();
    EXPECT_EQ(quorum_losses(host, plan_delnode(host, {"node3"})), Texts{"1 of 2"});
    EXPECT_EQ(quorum_losses(host, plan_remove(host, {"node3"}, {}, std::nullopt)).size(), 1U);
}

TEST(PlanDelnode, VotesOfThoseThatAreOffDoNotCountMeanwhile) {
    ClusterState host = forced_alone();
    set_online(host, {"node1", "node2"});
    const Plan plan = plan_delnode(host, {"node2", "node3"});
    EXPECT_EQ(steps(plan),
              (Texts{"apply corosync.conf version 5 on all members", "stop corosync on node2",
                     "apply corosync.conf version 7 on all members"}));
    const auto first = parse_corosync_conf(plan.steps[0].action.as<ChangeConfiguration>()->text);
    std::uint32_t votes = 0;
    for (const ListedNode& member : members_of(*first)) votes += member.votes;
    EXPECT_EQ(votes, 1U);
}

TEST(FaultsAtStart, AreSaidInWords) {
    const ClusterState host = alone_of_two();
    const std::string text = recorded("after-addnode.conf");
    EXPECT_EQ(faults_at_start("node1", host.own_facts().interfaces, text, resolve_numbers),
              Texts());
    for (const auto& [from, to, fault] : std::vector<std::array<std::string, 3>>{
             {"nodelist {", "nodelist", "line"},
             {"ring0_addr: 10.0.0.2", "ring0_addr: there",
              "node2 on link 0 is a name that does not resolve: there"},
             {"ring0_addr: 10.0.0.1", "ring0_addr: 10.0.0.9",
              "no interface of this host has 10.0.0.9"},
             {"name: node1", "name: node9", "does not contain node1"}}) {
        const Texts faults = faults_at_start("node1", host.own_facts().interfaces,
                                             replaced(text, from, to), resolve_numbers);
        ASSERT_EQ(faults.size(), 1U) << to;
        EXPECT_NE(faults[0].find(fault), std::string::npos) << faults[0];
    }
    EXPECT_EQ(faults_at_start("node1", host.own_facts().interfaces,
                              "nodelist {\n  node {\n    name: node1\n    nodeid: 1\n  }\n}\n",
                              resolve_numbers),
              Texts{"node1 has no address: ring0_addr is missing"});
    EXPECT_EQ(faults_at_start("node1", host.own_facts().interfaces, "totem {\n  version: 2\n}\n",
                              resolve_numbers),
              Texts{"the node list is missing"});
}

ClusterState with_second_stopped(ClusterState host) {
    host.nodes["node2"].facts.emplace().corosync = Health::Down;
    return host;
}

TEST(PlanMend, TakesTheNewestTextThatWorksWithAVersionAboveAll) {
    ClusterState host = alone_of_two();
    const std::string good = *host.configuration;
    const std::string bad = replaced(good, "config_version: 2", "config_version: 7");
    host.local.file = host.configuration = bad;
    const std::vector<SavedConfiguration> saved{
        {"file", bad, {"broken"}}, {"tree", bad, {"broken"}}, {"past", good, {}}};
    const Plan plan = plan_repair(with_second_stopped(host), saved, {surveyed("node2", {})});
    EXPECT_EQ(steps(plan),
              (Texts{"write /etc/corosync/corosync.conf", "check the corosync configuration",
                     "restart corosync", "write /etc/corosync/corosync.conf on node2",
                     "restart corosync on node2",
                     "wait until this node has quorum and is in sync, and for node2 to join",
                     "apply this node's corosync.conf on all members"}));
    EXPECT_EQ(config_version_of(plan.steps[0].action.as<WriteHostFile>()->content), 8U);
    EXPECT_EQ(plan.notes, (Texts{"skipped file: broken", "skipped tree: broken", "used past"}));

    EXPECT_EQ(problems(plan_repair(host, {{"file", bad, {"broken"}}}, {})), Texts{"file: broken"});
    host.in_sync = true;
    EXPECT_TRUE(steps(plan_repair(host, saved, {})).empty());
    host.local.file = with_config_version(good, 8).value();
    EXPECT_TRUE(steps(plan_repair(host, saved, {})).empty()) << "nobody runs with it";
    facts_of(host).config_version = 8;
    EXPECT_EQ(steps(plan_repair(host, saved, {})),
              Texts{"apply this node's corosync.conf on all members"})
        << "the call before was killed";
}

// All hosts have new addresses, and the ring runs with a file that was mended by hand, of the same version.
TEST(PlanMend, ATreeThatWouldStopTheNextStartGetsTheFileThatRuns) {
    ClusterState host = alone_of_two();
    host.in_sync = true;
    facts_of(host).config_version = 2;
    host.local.file = replaced(*host.configuration, "ring0_addr: 10.0.0.1", "ring0_addr: 10.9.0.1");
    std::vector<SavedConfiguration> saved{{"file", *host.local.file, {}},
                                          {"tree", *host.configuration, {}}};
    const Plan other = plan_repair(host, saved, {});
    EXPECT_TRUE(steps(other).empty()) << "corosync starts with both: the administrator chooses";
    EXPECT_NE(other.shortfall.find("differs from the one in /etc/pve"), std::string::npos);
    saved[1].faults = {"no interface has 10.0.0.1"};
    const Plan plan = plan_repair(host, saved, {});
    EXPECT_EQ(steps(plan), Texts{"apply this node's corosync.conf on all members"});
    EXPECT_EQ(plan.steps[0].action.as<RepairConfiguration>()->text, *host.local.file);
    saved[0].text = without_member(*host.local.file, "node2").value();
    EXPECT_TRUE(steps(plan_repair(host, saved, {})).empty()) << "it would drop a member";
}

TEST(PlanMend, AMemberIsReachedAtItsNewAddress) {
    const ClusterState host = alone_of_two();
    const std::vector<SavedConfiguration> saved{{"file", *host.local.file, {}}};
    const Plan known =
        plan_repair(with_second_stopped(host), saved, {{"node2", "10.9.0.2", CorosyncFiles()}});
    ASSERT_EQ(steps(known).size(), 5U);
    EXPECT_EQ(known.steps[3].action.target.addresses.at(0), "10.9.0.2");
}

TEST(PlanMend, NamesEachMemberThatItCannotCheck) {
    ClusterState host = alone_of_two();
    const std::vector<SavedConfiguration> saved{{"file", *host.local.file, {}}};
    const Survey survey{{"node2", "10.9.0.2", fail(Errno::InputOutput, "No route to host")}};
    const std::string named = "cannot check node2 over SSH at 10.9.0.2 (No route to host)";
    const Plan plan = plan_repair(host, saved, survey);
    ASSERT_EQ(steps(plan).size(), 3U);
    EXPECT_TRUE(plan.steps[2].action.as<AwaitMember>()->has_unchecked_member);
    EXPECT_EQ(plan.done.find("all members"), std::string::npos);
    ASSERT_EQ(plan.warnings.size(), 1U);
    EXPECT_EQ(plan.warnings[0].find(named), 0U);

    host.in_sync = true;
    facts_of(host).config_version = 2;
    for (const Texts& online : {Texts{"node1"}, Texts{"node1", "node2"}}) {
        set_online(host, online);
        const Plan idle = plan_repair(host, saved, survey);
        EXPECT_EQ(idle.done.find("all members"), std::string::npos);
        ASSERT_EQ(idle.unresolved.size(), 1U);
        EXPECT_EQ(idle.unresolved[0].find(named), 0U);
    }
    EXPECT_EQ(plan_repair(host, saved, {surveyed("node2", {.running_version = 2})}).shortfall, "");
    EXPECT_NE(plan_repair(host, saved, {surveyed("node2", {.running_version = 1})}).shortfall, "");
}

TEST(PlanMend, AdvisesNoReloadThatCostsQuorum) {
    ClusterState host = forced_alone();
    set_online(host, {"node1", "node2"});
    const std::string running = *host.configuration;
    facts_of(host).config_version = config_version_of(running).value();
    const auto remedy_after_giving_votes_to = [&](const std::string& name) {
        const std::string text =
            with_config_version(with_votes(running, name, 3).value(), 9).value();
        host.local.file = host.configuration = text;
        const Plan plan = plan_repair(host, {{"file", text, {}}, {"past", running, {}}}, {});
        return plan.problems.at(0).cure;
    };
    EXPECT_EQ(remedy_after_giving_votes_to("node1").find("run 'corosync-cfgtool -R'"), 0U);
    EXPECT_EQ(remedy_after_giving_votes_to("node3"),
              "do not reload corosync, which would leave 2 of 5 votes and no quorum; start node3 "
              "or repair the network, and repeat this command");
}

TEST(PlanMend, TakesAMembersTextWithItsVersionAndStoresIt) {
    const ClusterState host = alone_of_two();
    const std::string failed = with_config_version(*host.configuration, 3).value();
    const std::string restored = with_config_version(*host.configuration, 4).value();
    std::vector<SavedConfiguration> saved{{"node2", restored, {}, true},
                                          {"file", *host.local.file, {}},
                                          {"tree", *host.configuration, {}}};
    const Survey survey{surveyed("node2", {failed, restored, 4})};
    const Plan plan = plan_repair(host, saved, survey);
    EXPECT_EQ(plan.steps.front().action.as<WriteHostFile>()->content, restored);
    EXPECT_EQ(plan.steps.back().action.as<RepairConfiguration>()->wrong, failed);

    saved[0].faults = saved[1].faults = {"broken"};
    const Plan skipped = plan_repair(host, saved, survey);
    EXPECT_EQ(config_version_of(skipped.steps.front().action.as<WriteHostFile>()->content), 3U);
    EXPECT_EQ(skipped.warnings, Texts{"skipped node2: broken"});
}

TEST(PlanMend, ATextWithOtherNodesIsNotTaken) {
    const std::string alone = recorded("create-default.conf");
    const std::string both = recorded("after-addnode.conf");
    std::vector<SavedConfiguration> saved{
        {"file", both, {"broken"}}, {"tree", "no text", {"broken"}}, {"past", alone, {}}};
    refuse_other_members(saved);
    EXPECT_EQ(saved[0].faults, Texts{"broken"});
    EXPECT_EQ(saved[2].faults, Texts{"its node list differs from that of version 2"});
    EXPECT_TRUE(plan_repair(alone_of_two(), saved, {}).steps.empty());

    // A list that is itself the fault rules nothing out.
    saved = {{"file", replaced(both, "nodeid: 2", "nodeld: 2"), {"broken"}}, {"tree", both, {}}};
    refuse_other_members(saved);
    EXPECT_TRUE(saved[1].faults.empty());
}

TEST(PlanMend, AMisspelledNameInTheLocalFileIsReplaced) {
    ClusterState host = alone_of_two();
    const std::string good = *host.configuration;
    host.local.file = with_config_version(replaced(good, "name: node1", "name: nod1"), 5).value();
    std::vector<SavedConfiguration> saved{{"file", *host.local.file, {"broken"}},
                                          {"tree", good, {}}};
    host.in_sync = true;
    facts_of(host).config_version = 5;
    EXPECT_EQ(plan_repair(host, saved, {}).steps.at(0).action.as<RepairConfiguration>()->text,
              with_config_version(good, 5).value());
    host.in_sync = false;
    refuse_other_members(saved);
    EXPECT_EQ(plan_repair(host, saved, {}).steps.at(0).action.as<WriteHostFile>()->content,
              with_config_version(good, 6).value());
}

TEST(PlanMend, AGoodFileIsLeftAsItIs) {
    const ClusterState host = alone_of_two();
    EXPECT_EQ(steps(plan_repair(host, {{"file", *host.local.file, {}}}, {})),
              (Texts{"check the corosync configuration", "restart corosync",
                     "wait until this node has quorum and is in sync"}));
}

}  // namespace
}  // namespace cfsgate::clients
