// SPDX-License-Identifier: Apache-2.0
// A cluster that does not run: missing nodes, and a corosync that does not start.
#include <gtest/gtest.h>

#include "clients/cluster/commands/mend.h"
#include "clients/cluster/node/reload_check.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

Host alone_of_two() {
    Host host = member(recorded("after-addnode.conf"));
    host.quorate = host.in_step = false;
    host.online = {"node1"};
    return host;
}

/// Of three nodes, two of which are gone for good, while their votes do not count.
Host forced_alone() {
    Host host = member(
        with_member(recorded("after-addnode.conf"), {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value());
    host.online = {"node1"};
    return host;
}

Result<std::vector<std::string>> resolve_numbers(const std::string& address) {
    if (address.find_first_not_of("0123456789.") == std::string::npos) return std::vector{address};
    return fail(Errno::NotFound, "unknown");
}

TEST(PlanForceQuorum, AsksForWhatNobodyCanSeeFromHere) {
    Plan plan = plan_force_quorum(alone_of_two(), 30);
    EXPECT_EQ(problems(plan), Texts{"apart"});
    EXPECT_NE(plan.problems[0].text.find("run: node2."), std::string::npos);
    plan.problems.clear();
    EXPECT_EQ(steps(plan),
              (Texts{"keep a snapshot, and go on without the missing nodes for 30 minutes",
                     "wait until this node has quorum and the cluster's tree"}));
}

TEST(PlanForceQuorum, DoesNothingWhereVotesAreNotWhatIsMissing) {
    Host host = alone_of_two();
    host.online = {"node1", "node2"};
    EXPECT_EQ(problems(plan_force_quorum(host, 30)).size(), 1U);
    host.quorate = true;
    EXPECT_TRUE(steps(plan_force_quorum(host, 30)).empty());
    EXPECT_EQ(problems(plan_force_quorum(host_alone(), 30)).size(), 1U);
}

Texts problems_of_votes(const Host& host, const Plan& made) {
    Plan checked;
    checked.problems = problems_of_votes_after(host, made);
    return problems(checked);
}

TEST(VotesAfterAChange, ForcedQuorumIsNotLost) {
    const Host host = forced_alone();
    const Texts refused{"the cluster would have no quorum: 1 of 3 votes are there"};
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
        EXPECT_EQ(problems_of_votes(host, made), refused) << made.done;
    }
    EXPECT_EQ(problems_of_votes(host, plan_remove(host, {"node2"}, {}, KnownKeys::Keep)), Texts())
        << "the plan has this problem already";
    EXPECT_EQ(problems_of_votes(host, plan_remove(host, {"node2", "node3"}, {}, KnownKeys::Keep)),
              Texts());

    const Host whole = member(recorded("after-addnode.conf"));
    EXPECT_EQ(problems_of_votes(whole, plan_rename_node(whole, renaming)), Texts())
        << "the node is there by its old name";
}

TEST(VotesAfterAChange, OthersMayNotGetTooMany) {
    Host host = member(recorded("after-addnode.conf"));
    host.online = {"node1"};
    const std::string text = replaced(*host.tree, "quorum_votes: 1\n    ring0_addr: 10.0.0.2",
                                      "quorum_votes: 2\n    ring0_addr: 10.0.0.2");
    for (const Plan& made : {plan_edit(host, text), plan_votes(host, "node2", 2)}) {
        EXPECT_EQ(problems_of_votes(host, made),
                  Texts{"the cluster would have no quorum: 1 of 3 votes are there"});
    }
}

TEST(VotesAfterAChange, OneOfTwoIsEnoughWithTwoNode) {
    Host host = member(recorded("after-addnode.conf"));
    host.online = {"node1"};
    EXPECT_EQ(problems_of_votes(host, plan_link_priority(host, 0, 7)),
              Texts{"the cluster would have no quorum: 1 of 2 votes are there"});
    host.tree = replaced(*host.tree, "provider: corosync_votequorum",
                         "provider: corosync_votequorum\n  two_node: 1");
    EXPECT_EQ(problems_of_votes(host, plan_link_priority(host, 0, 7)), Texts());
}

TEST(VotesAfterAChange, HalfIsEnoughWithATieBreaker) {
    Host host = member(recorded("after-addnode.conf"));
    host.tree = replaced(*host.tree, "provider: corosync_votequorum",
                         "provider: corosync_votequorum\n  auto_tie_breaker: 1");
    host.online = {"node1"};
    EXPECT_EQ(problems_of_votes(host, plan_link_priority(host, 0, 7)), Texts());
    host.online = {"node2"};
    EXPECT_EQ(problems_of_votes(host, plan_link_priority(host, 0, 7)).size(), 1U);
}

// corosync reads its configuration again then, and expects the votes of all nodes that are left on the list.
TEST(PlanRemove, DoesNotTakeTheForcedQuorumAway) {
    const Host host = forced_alone();
    const Texts refused{"without node2 the others have no quorum: 1 of 2 votes are there"};
    EXPECT_EQ(problems(plan_remove(host, {"node2"}, {}, KnownKeys::Keep)), refused);
    EXPECT_EQ(problems(plan_delnode(host, {"node2"})), refused);
    EXPECT_EQ(problems(plan_rekey(host)).back(),
              "the cluster would have no quorum: 1 of 3 votes are there");
    // The keys are still to do, and they take a reload too.
    Host half_way = host;
    half_way.tree = without_member(*host.tree, "node2").value();
    Traces traces;
    traces.directories = {"node2"};
    EXPECT_EQ(problems(plan_remove(half_way, {"node2"}, traces, KnownKeys::Replace)),
              (Texts{refused[0], "absent"}));
}

TEST(PlanRemove, AllThatAreGoneGoTogether) {
    Traces traces;
    traces.files = {{"storage.cfg", "nfs: a\n\tnodes node1,node2,node3\n"}};
    traces.directories = {"node2", "node3"};
    const Plan plan = plan_remove(forced_alone(), {"node2", "node3"}, traces, KnownKeys::Keep);
    EXPECT_EQ(steps(plan),
              (Texts{"keep the tree as it is now: snapshot removal-of-node2-node3-TIME",
                     "give version 5 of corosync.conf to all members",
                     "take node2 out of storage.cfg", "take node3 out of storage.cfg",
                     "remove nodes/node2 from the tree, with all that is in it",
                     "remove nodes/node3 from the tree, with all that is in it"}));
    const auto left = parse_corosync_conf(std::get<ChangeConfiguration>(plan.steps[1].action).text);
    EXPECT_EQ(members_of(*left).size(), 1U);
    EXPECT_EQ(steps(plan_delnode(forced_alone(), {"node2", "node3"})),
              Texts{"give version 5 of corosync.conf to all members"});
}

constexpr const char* kEndDevice =
    "systemctl stop corosync-qdevice; systemctl disable corosync-qdevice; rm -rf "
    "/etc/corosync/qdevice";

TEST(PlanRemove, ADeadQuorumDeviceGoesWithTheDeadNodes) {
    Host host = alone_of_two();
    host.quorate = host.in_step = true;
    host.tree = with_device(*host.tree, {"10.0.0.9", "ffsplit", 1}).value();
    EXPECT_EQ(problems_of_votes(host, plan_qdevice_remove(host)),
              Texts{"the cluster would have no quorum: 1 of 2 votes are there"});
    const std::string snapshot = "keep the tree as it is now: snapshot removal-of-node2-TIME";
    const Plan plan = plan_remove(host, {"node2"}, {}, KnownKeys::Keep);
    EXPECT_EQ(steps(plan), (Texts{snapshot, "give version 5 of corosync.conf to all members",
                                  std::string("run sh -c ") + kEndDevice}));
    const auto left = parse_corosync_conf(std::get<ChangeConfiguration>(plan.steps[1].action).text);
    EXPECT_EQ(members_of(*left).size(), 1U);
    EXPECT_TRUE(left->section("quorum").section("device").name.empty());
    host.device_votes = true;
    EXPECT_EQ(steps(plan_remove(host, {"node2"}, {}, KnownKeys::Keep)),
              (Texts{snapshot, "give version 4 of corosync.conf to all members"}));
}

TEST(PlanQdevice, IsRemovedWithoutNodesThatAreAway) {
    Host host = forced_alone();
    host.online = {"node1", "node2"};
    host.tree = with_device(*host.tree, {"10.0.0.9", "lms", 2}).value();
    const Plan plan = plan_qdevice_remove(host);
    EXPECT_EQ(steps(plan), (Texts{"give version 5 of corosync.conf to all members",
                                  std::string("run on 10.0.0.2: ") + kEndDevice,
                                  std::string("run sh -c ") + kEndDevice}));
    EXPECT_EQ(plan.notes, Texts{std::string("on node3, when it is there again: ") + kEndDevice});
}

TEST(PlanDelnode, ANodeWithoutItsDaemonMayStillHaveTheVoteThatIsNeeded) {
    // node2 is off. Of node3 only corosync runs.
    const Host host = forced_alone();
    EXPECT_EQ(problems(plan_delnode(host, {"node3"})),
              Texts{"without node3 the others have no quorum: 1 of 2 votes are there"});
    EXPECT_EQ(problems(plan_remove(host, {"node3"}, {}, KnownKeys::Keep)).size(), 1U);
}

TEST(PlanDelnode, VotesOfThoseThatAreOffDoNotCountMeanwhile) {
    Host host = forced_alone();
    host.online = {"node1", "node2"};
    const Plan plan = plan_delnode(host, {"node2", "node3"});
    EXPECT_EQ(steps(plan),
              (Texts{"give version 5 of corosync.conf to all members", "run corosync-cfgtool -k 2",
                     "give version 7 of corosync.conf to all members"}));
    const auto first =
        parse_corosync_conf(std::get<ChangeConfiguration>(plan.steps[0].action).text);
    std::uint32_t votes = 0;
    for (const ListedNode& member : members_of(*first)) votes += member.votes;
    EXPECT_EQ(votes, 1U);
}

TEST(FaultsAtStart, AreSaidInWords) {
    const Host host = alone_of_two();
    const std::string text = recorded("after-addnode.conf");
    EXPECT_EQ(faults_at_start(host, text, resolve_numbers), Texts());
    for (const auto& [from, to, fault] : std::vector<std::array<std::string, 3>>{
             {"nodelist {", "nodelist", "line"},
             {"ring0_addr: 10.0.0.2", "ring0_addr: there",
              "node2 on link 0 is a name that does not resolve: there"},
             {"ring0_addr: 10.0.0.1", "ring0_addr: 10.0.0.9",
              "no interface of this host has 10.0.0.9"},
             {"name: node1", "name: node9", "does not have node1"}}) {
        const Texts faults = faults_at_start(host, replaced(text, from, to), resolve_numbers);
        ASSERT_EQ(faults.size(), 1U) << to;
        EXPECT_NE(faults[0].find(fault), std::string::npos) << faults[0];
    }
    EXPECT_EQ(
        faults_at_start(host, "nodelist {\n  node {\n    name: node1\n    nodeid: 1\n  }\n}\n",
                        resolve_numbers),
        Texts{"node1 has no address: ring0_addr is missing"});
    EXPECT_EQ(faults_at_start(host, "totem {\n  version: 2\n}\n", resolve_numbers),
              Texts{"there is no list of nodes"});
}

TEST(PlanMend, TakesTheNewestTextThatWorksWithAVersionAboveAll) {
    Host host = alone_of_two();
    const std::string good = *host.tree;
    const std::string bad = replaced(good, "config_version: 2", "config_version: 7");
    host.file = host.tree = bad;
    const std::vector<SavedConfiguration> saved{
        {"file", bad, {"broken"}}, {"tree", bad, {"broken"}}, {"past", good, {}}};
    const Plan plan = plan_mend(host, saved, {{"node2", "10.0.0.2"}});
    EXPECT_EQ(steps(plan),
              (Texts{"write /etc/corosync/corosync.conf", "run corosync -t",
                     "run systemctl restart corosync",
                     "copy /etc/corosync/corosync.conf to 10.0.0.2:/etc/corosync/corosync.conf",
                     "run on 10.0.0.2: systemctl restart corosync",
                     "wait until this node has quorum and the cluster's tree",
                     "give the same corosync.conf to all members"}));
    EXPECT_EQ(config_version_of(std::get<WriteHostFile>(plan.steps[0].action).content), 8U);
    EXPECT_EQ(plan.notes,
              (Texts{"not taken: file: broken", "not taken: tree: broken", "taken: past"}));

    EXPECT_EQ(problems(plan_mend(host, {{"file", bad, {"broken"}}}, {})), Texts{"file: broken"});
    host.in_step = true;
    EXPECT_TRUE(steps(plan_mend(host, saved, {})).empty());
    host.file = with_config_version(good, 8).value();
    EXPECT_TRUE(steps(plan_mend(host, saved, {})).empty()) << "nobody runs with it";
    host.running_version = 8;
    EXPECT_EQ(steps(plan_mend(host, saved, {})),
              Texts{"give the same corosync.conf to all members"})
        << "the call before was killed";
}

// All hosts have new addresses, and the ring runs with a file that was mended by hand, of the same version.
TEST(PlanMend, ATreeThatWouldStopTheNextStartGetsTheFileThatRuns) {
    Host host = alone_of_two();
    host.in_step = true;
    host.running_version = 2;
    host.file = replaced(*host.tree, "ring0_addr: 10.0.0.1", "ring0_addr: 10.9.0.1");
    std::vector<SavedConfiguration> saved{{"file", *host.file, {}}, {"tree", *host.tree, {}}};
    const Plan other = plan_mend(host, saved, {});
    EXPECT_TRUE(steps(other).empty()) << "corosync starts with both: the administrator chooses";
    EXPECT_NE(other.done.find("is not the tree's"), std::string::npos);
    saved[1].faults = {"no interface has 10.0.0.1"};
    const Plan plan = plan_mend(host, saved, {});
    EXPECT_EQ(steps(plan), Texts{"give the same corosync.conf to all members"});
    EXPECT_EQ(std::get<MendConfiguration>(plan.steps[0].action).text, *host.file);
    saved[0].text = without_member(*host.file, "node2").value();
    EXPECT_TRUE(steps(plan_mend(host, saved, {})).empty()) << "it would drop a member";
}

TEST(PlanMend, AMemberIsReachedAtItsNewAddress) {
    const Host host = alone_of_two();
    const std::vector<SavedConfiguration> saved{{"file", *host.file, {}}};
    const Texts known = steps(plan_mend(host, saved, {{"node2", "10.9.0.2"}}));
    ASSERT_EQ(known.size(), 5U);
    EXPECT_EQ(known[3], "run on 10.9.0.2: systemctl restart corosync");

    const Plan plan = plan_mend(host, saved, {{"node2", "10.9.0.2", "No route to host"}});
    EXPECT_EQ(steps(plan).size(), 3U);
    ASSERT_EQ(plan.warnings.size(), 1U);
    EXPECT_EQ(plan.warnings[0].find("node2 cannot be asked by ssh at 10.9.0.2 (No route to host)"),
              0U);
}

TEST(PlanMend, ATextWithOtherNodesIsNotTaken) {
    const std::string alone = recorded("create-default.conf");
    const std::string both = recorded("after-addnode.conf");
    std::vector<SavedConfiguration> saved{
        {"file", both, {"broken"}}, {"tree", "no text", {"broken"}}, {"past", alone, {}}};
    refuse_other_members(saved);
    EXPECT_EQ(saved[0].faults, Texts{"broken"});
    EXPECT_EQ(saved[2].faults, Texts{"its list of nodes is not that of version 2"});
    EXPECT_TRUE(plan_mend(alone_of_two(), saved, {}).steps.empty());

    // A list that is itself the fault rules nothing out.
    saved = {{"file", replaced(both, "nodeid: 2", "nodeld: 2"), {"broken"}}, {"tree", both, {}}};
    refuse_other_members(saved);
    EXPECT_TRUE(saved[1].faults.empty());
}

TEST(PlanMend, AGoodFileIsLeftAsItIs) {
    const Host host = alone_of_two();
    EXPECT_EQ(steps(plan_mend(host, {{"file", *host.file, {}}}, {})),
              (Texts{"run corosync -t", "run systemctl restart corosync",
                     "wait until this node has quorum and the cluster's tree"}));
}

}  // namespace
}  // namespace cfsgate::clients
