// SPDX-License-Identifier: Apache-2.0
// Changes of a cluster that runs.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <map>

#include <gtest/gtest.h>

#include "clients/cluster/executor/executor.h"
#include "clients/cluster/executor/system_environment.h"
#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/node/ssh_node.h"
#include "clients/cluster/node/system_node.h"
#include "clients/cluster/plans/edit.h"
#include "clients/cluster/plans/link_changes.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/qdevice.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/host/command_process.h"
#include "store/base/files.h"
#include "tests/support/temp_directory.h"
#include "tests/unit/clients/cluster/first_in_path.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

const NodeAddresses kOnSecond{{"node1", "10.1.0.1"}, {"node2", "10.1.0.2"}};

std::string two_links() {
    return with_link(recorded("after-addnode.conf"), 1, kOnSecond, 7).value();
}

/// All that the plan gives to the members, one after the other.
std::vector<std::string> configurations_of(const Plan& plan) {
    std::vector<std::string> texts;
    for (const Step& step : plan.steps) {
        if (const auto* next = step.action.as<ChangeConfiguration>()) texts.push_back(next->text);
    }
    return texts;
}

TEST(LinkChanges, OnlyTheirOwnLinesChange) {
    const std::string one = recorded("after-addnode.conf");
    const std::string two = two_links();
    EXPECT_NE(two.find("ring1_addr: 10.1.0.2"), std::string::npos);
    EXPECT_EQ(link_priority(two, 1), 7U);
    EXPECT_EQ(config_version_of(two), 3U);
    const std::string back = without_link(two, 1).value();
    EXPECT_EQ(back, replaced(one, "config_version: 2", "config_version: 4"));
    EXPECT_EQ(link_priority(with_priority(two, 0, 9).value(), 0), 9U);

    EXPECT_EQ(with_link(two, 1, kOnSecond, 0).error().code, Errno::Exists);
    EXPECT_EQ(with_link(one, 8, kOnSecond, 0).error().code, Errno::Invalid);
    EXPECT_EQ(with_link(one, 1, {{"node1", "10.1.0.1"}}, 0).error().code, Errno::Invalid);
    EXPECT_EQ(with_link(one, 1, {{"node9", "10.1.0.1"}}, 0).error().code, Errno::NotFound);
    EXPECT_EQ(with_link(one, 1, {{"node1", "10.1.0.1"}, {"node2", "10.1.0.1"}}, 0).error().code,
              Errno::Exists);
    EXPECT_EQ(without_link(one, 0).error().code, Errno::Invalid);
    EXPECT_EQ(without_link(one, 1).error().code, Errno::NotFound);
}

TEST(LinkChanges, TheOnlyLinkGetsNewAddressesBySpareOne) {
    ClusterState host = member(recorded("after-addnode.conf"));
    const auto reload = [](int version) {
        return "apply corosync.conf version " + std::to_string(version) + " on all members";
    };
    const std::string wait = "wait until all members are connected on link";
    const NodeAddresses change{{"node2", "10.1.0.2"}};
    const Plan whole = plan_link_address(host, 0, change);
    EXPECT_EQ(steps(whole), (Texts{reload(3), wait + "s 0, 1", reload(4), wait + " 1", reload(5),
                                   wait + "s 0, 1", reload(6), wait + " 0"}));
    // A call that was killed behind any of its changes is run again, and ends in the same way.
    const std::vector<std::string> texts = configurations_of(whole);
    for (std::size_t done = 0; done < texts.size(); ++done) {
        host.configuration = texts[done];
        const std::vector<std::string> rest = configurations_of(plan_link_address(host, 0, change));
        const std::string end = rest.empty() ? *host.configuration : rest.back();
        EXPECT_EQ(replaced(end, "config_version: " + std::to_string(*config_version_of(end)), ""),
                  replaced(texts.back(), "config_version: 6", ""))
            << done;
    }
    host.configuration = two_links();
    EXPECT_EQ(steps(plan_link_address(host, 1, {{"node1", "10.2.0.1"}})),
              (Texts{wait + " 0", reload(4), wait + " 0", reload(5), wait + "s 0, 1"}));
    EXPECT_EQ(problems(plan_link_address(host, 2, change)), Texts{"there is no link 2"});
}

TEST(LinkChanges, ALinkWithNewAddressesKeepsItsSettings) {
    const std::vector<std::pair<std::string, std::string>> settings{{"mcastport", "5500"},
                                                                    {"knet_transport", "sctp"},
                                                                    {"knet_ping_timeout", "3000"},
                                                                    {"knet_link_priority", "7"}};
    std::string lines;
    for (const auto& [key, value] : settings) lines.append("\n    ").append(key + ": " + value);
    const std::string one = recorded("after-addnode.conf");
    // The only link, and one of two.
    for (const auto& [number, text] :
         std::map<unsigned, std::string>{{0, one}, {1, with_link(one, 1, kOnSecond, 0).value()}}) {
        const std::string line = "linknumber: " + std::to_string(number);
        const ClusterState host = member(replaced(text, line, line + lines));
        const auto given =
            configurations_of(plan_link_address(host, number, {{"node2", "10.2.0.2"}}));
        ASSERT_FALSE(given.empty());
        const ConfSection after = link_settings(given.back(), number);
        for (const auto& [key, value] : settings) EXPECT_EQ(after.value(key), value) << number;
        EXPECT_NE(given.back().find("10.2.0.2"), std::string::npos);
    }
}

TEST(LinkChanges, NoLinkGoesBeforeTheOthersCarryTheRing) {
    ClusterState host = member(two_links());
    const Texts made = steps(plan_link_remove(host, 0));
    EXPECT_EQ(made.front(), "wait until all members are connected on link 1");
    EXPECT_TRUE(steps(plan_link_remove(host, 5)).empty());
    EXPECT_TRUE(steps(plan_link_add(host, 1, kOnSecond, 0)).empty());
    host.configuration =
        replaced(*host.configuration, "version: 2\n}", "version: 2\n  transport: udpu\n}");
    EXPECT_EQ(problems(plan_link_add(host, 2, kOnSecond, 0)).size(), 1U);
}

TEST(LinkChanges, ACallThatWasKilledIsFinishedFirst) {
    ClusterState host = member(two_links());
    host.config_applied = false;
    const std::string rest = "apply corosync.conf version 3 on all members";
    EXPECT_EQ(steps(plan_link_add(host, 1, kOnSecond, 0)), Texts{rest});
    EXPECT_EQ(steps(plan_link_remove(host, 0)).front(), rest);
    EXPECT_EQ(steps(plan_votes(host, "node2", 1)), Texts{rest});
    EXPECT_EQ(steps(plan_edit(host, *host.configuration)), Texts{rest});
    EXPECT_EQ(steps(plan_edit(host, with_config_version(*host.configuration, 2).value())),
              Texts{rest})
        << "the file from which the killed one has made this text";
    EXPECT_EQ(steps(plan_qdevice_remove(host)), Texts{rest});
    facts_of(host).has_qdevice_certificate = true;
    EXPECT_EQ(steps(plan_qdevice_remove(host)).front(), rest);
    host.configuration = with_device(*host.configuration, {"10.0.0.9", "ffsplit", 1}).value();
    EXPECT_EQ(steps(plan_qdevice_setup(host, "10.0.0.9")).front(),
              "apply corosync.conf version 4 on all members");
}

TEST(Rekey, TakingItBackNeverBringsTheKeyOfAnEarlierCall) {
    const test::TempDirectory directory;
    const std::string key = directory.file("authkey");
    ClusterState host = member(recorded("after-addnode.conf"));
    host.configuration =
        replaced(*host.configuration, "secauth: on", "secauth: on\n  keyfile: " + key);
    host.local.key = "old";
    const Action undo = plan_rekey(host, kNewKey).steps.at(1).undo.at(0);
    ASSERT_EQ(undo.target, Target());
    const Arguments arguments;
    for (const char* const current : {"new", "old"}) {
        EXPECT_TRUE(write_file_atomically(key, current, 0600, Flush::No));
        EXPECT_TRUE(write_file_atomically(key + ".before", "very old", 0600, Flush::No));
        EXPECT_TRUE(make_system_node(arguments)->perform(std::get<NodeOperation>(undo.what)));
        EXPECT_EQ(read_small_file(key, 100).value(), "old");
        EXPECT_FALSE(exists(key + ".before"));
    }
}

TEST(Ssh, AFileThatCannotBeSentIsAnErrorWithItsReason) {
    // Another program in its place, which refuses its options.
    const test::TempDirectory directory;
    std::filesystem::create_symlink("/bin/cat", directory.file("ssh"));
    const FirstInPath first(directory.path());
    const std::string file = directory.file("key");
    const auto sent =
        make_ssh_node(SshClient(), Target::host("n1"))->perform(WriteHostFile{file, "key"});
    ASSERT_FALSE(sent);
    EXPECT_TRUE(sent.error().detail.starts_with("ssh: ")) << sent.error().detail;
}

TEST(ReloadTrials, NameTheNodeThatWouldNotFollow) {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.nodes["node1"].test = {"", "a"};
    host.nodes["node2"].test = {"Could not open the key", ""};
    host.nodes["node3"].test = {"", "b"};
    host.nodes["node4"].test = {"", ""};
    const Plan plan = validated(host, plan_link_priority(host, 0, 7));
    EXPECT_EQ(problems(plan), (Texts{"refused", "key"}));
    EXPECT_NE(plan.problems[0].text.find("Could not open the key"), std::string::npos);
}

TEST(ReloadTrials, NameTheNodeThatSshDoesNotReachWhereTheRingMayPart) {
    const test::TempDirectory directory;
    const auto answer = [&](const std::string& rest) {
        const std::string text =
            "#!/bin/sh\ncase \"$*\" in *root@10.1.0.2*) " + rest +
            ";; esac\nprintf 'WARNING\\nHost key verification failed.\\r\\n' >&2\nexit 255\n";
        return write_file_atomically(directory.file("ssh"), text, 0755, Flush::No).has_value();
    };
    ASSERT_TRUE(answer("exit 255"));
    const FirstInPath first(directory.path());
    const ClusterState host = member(two_links());
    const auto found = [&](const Plan& made) {
        const Arguments arguments;
        Plan checked;
        checked.problems = preflight(*make_system_environment(arguments), host, made);
        // corosync on the machine that runs the test has no authkey.
        std::erase_if(checked.problems, [](const Problem& one) { return one.name == "refused"; });
        return checked;
    };
    const Plan refused = found(plan_link_remove(host, 1));
    ASSERT_EQ(problems(refused), Texts{"ssh"});
    EXPECT_EQ(
        refused.problems[0].text.find("cannot reach node2 over SSH: Host key verification failed."),
        0U);
    EXPECT_NE(refused.problems[0].cure.find("ssh-copy-id root@node2"), std::string::npos);
    EXPECT_EQ(problems(found(plan_votes(host, "node2", 0))), Texts()) << "no link changes";
    ASSERT_TRUE(answer("echo corosync 0; echo corosync-qdevice 3; exit 0"));
    EXPECT_EQ(problems(found(plan_link_remove(host, 0))), Texts()) << "by the other link";
}

TEST(ReloadRules, NameWhatCorosyncRefusesOrTakesAndDoesNotDo) {
    const std::string text = recorded("after-addnode.conf");
    EXPECT_EQ(impossible_changes(text, text), Texts());
    EXPECT_EQ(impossible_changes(text, replaced(text, "secauth: on", "secauth: on\n  token: 5000")),
              Texts());
    for (const auto& [from, to, reason] : std::vector<std::array<std::string, 3>>{
             {"ring0_addr: 10.0.0.2", "ring0_addr: 10.0.0.3",
              "the address of node2 on link 0 is in use"},
             {"ring0_addr: 10.0.0.2", "ring0_addr: 10.0.0.1",
              "two nodes have the address 10.0.0.1"},
             {"ring0_addr: 10.0.0.2", "ring1_addr: 10.0.0.2",
              "node2 does not have the same links as node1"},
             {"nodeid: 2", "nodeid: 1", "node2 has a missing or duplicate nodeid"},
             {"  provider", "  expected_votes: 3\n  device {\n  }\n  provider", "needs 'votes'"},
             {"secauth: on", "secauth: on\n  transport: udpu", "transport cannot be changed"},
             {"cluster_name: testcl", "cluster_name: x", "cluster_name cannot be changed"},
             {"linknumber: 0", "linknumber: 0\n    mcastport: 5000", "mcastport of link 0"},
             {"provider: corosync_votequorum", "provider: x", "the quorum provider"},
             {"provider: corosync_votequorum",
              "provider: corosync_votequorum\n  two_node: 1\n  device {\n    model: net\n  }",
              "does not start with a QDevice and two_node"},
             {"nodelist {", "nodelist", ""}}) {
        const Texts reasons = impossible_changes(text, replaced(text, from, to));
        const bool is_named = std::any_of(
            reasons.begin(), reasons.end(),
            [&, why = reason](const auto& one) { return one.find(why) != std::string::npos; });
        EXPECT_TRUE(is_named) << to;
    }
}

TEST(PlanEdit, RejectsMisreadTextAndWarnsOfConsequences) {
    const auto host = member(recorded("after-addnode.conf"));
    const auto edit = [&](const std::string& to) {
        return plan_edit(host, replaced(*host.configuration, "secauth: on", to));
    };
    EXPECT_EQ(edit("secauth: yes").problems.at(0).name, "");
    EXPECT_EQ(edit("secauth: on\n  tokn: 1").problems.at(0).name, "unknown-setting");
    EXPECT_EQ(edit("secauth:on").problems.at(0).name, "proxmox-syntax");
    EXPECT_EQ(problems(edit("secauth: on\n  ip_dscp: cs6")), Texts());
    EXPECT_EQ(edit("secauth: off").warnings,
              Texts{"this change disables encryption and authentication in corosync"});
}

TEST(PlanEdit, RefusesAnOutdatedFileThatChangesNodesOrQuorum) {
    const std::string current =
        with_device(recorded("after-addnode.conf"), {"10.0.0.9", "ffsplit", 1}).value();
    const ClusterState host = member(current);
    const auto outdated = [&](const std::string& text) {
        return plan_edit(host, with_config_version(text, 1).value());
    };
    for (const std::string& text :
         {without_member(current, "node2").value(), recorded("after-addnode.conf"),
          with_member(current, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value()}) {
        EXPECT_EQ(problems(outdated(text)), Texts{"outdated"}) << text;
    }
    const Plan other = outdated(replaced(current, "secauth: on", "secauth: on\n  token: 4000"));
    EXPECT_EQ(problems(other), Texts());
    EXPECT_EQ(
        other.warnings,
        Texts{
            "the file is older than the cluster's config_version 3, and reverts any later change"});
    EXPECT_EQ(problems(outdated(current)), Texts()) << "an interrupted edit is repeated";
}

TEST(PlanEdit, GivesTheTextANewVersion) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    EXPECT_TRUE(steps(plan_edit(host, *host.configuration)).empty());
    const std::string text =
        replaced(*host.configuration, "token_coefficient: 125", "token_coefficient: 650");
    const std::string wait = "wait until all members are connected on link 0";
    EXPECT_EQ(steps(plan_edit(host, text)),
              (Texts{wait, "apply corosync.conf version 3 on all members", wait}));
}

TEST(PlanEdit, ReplacesANewerLocalFileEvenWithTheStoredText) {
    ClusterState host = member(recorded("after-addnode.conf"));
    host.local.file = with_config_version(*host.configuration, 20).value();
    EXPECT_EQ(std::ranges::count(steps(plan_edit(host, *host.configuration)),
                                 "apply corosync.conf version 21 on all members"),
              1);
}

TEST(PlanQdevice, TheListHasItBeforeTheFirstOneStarts) {
    ClusterState host = member(recorded("after-addnode.conf"));
    const Texts made = steps(plan_qdevice_setup(host, "10.0.0.9"));
    const auto change =
        std::find(made.begin(), made.end(), "apply corosync.conf version 3 on all members");
    ASSERT_NE(change, made.end());
    EXPECT_EQ(made.back(), "wait until the QDevice votes for all nodes");
    EXPECT_EQ(Texts(change + 1, made.end() - 1),
              (Texts{"restart corosync-qdevice on node2", "restart corosync-qdevice",
                     "wait until the QDevice votes"}));
    EXPECT_TRUE(steps(plan_qdevice_remove(host)).empty());

    host.configuration = with_device(*host.configuration, {"10.0.0.9", "ffsplit", 1}).value();
    const Plan again = plan_qdevice_setup(host, "10.0.0.9");
    EXPECT_EQ(steps(again).size(), made.size() - 1) << "a node or the witness may lack its keys";
    for (const Step& step : again.steps) EXPECT_TRUE(step.undo.empty()) << "others may need it";
    host.qdevice_votes = true;
    host.nodes["node1"].has_qdevice_vote = true;
    EXPECT_EQ(steps(plan_qdevice_setup(host, "10.0.0.9")), steps(again)) << "node2 is unknown";
    host.nodes["node2"].has_qdevice_vote = false;
    EXPECT_EQ(steps(plan_qdevice_setup(host, "10.0.0.9")), steps(again));
    host.nodes["node2"].has_qdevice_vote = true;
    host.nodes["node1"].has_qdevice_vote = false;
    EXPECT_EQ(steps(plan_qdevice_setup(host, "10.0.0.9")), steps(again)) << "a stale local vote";
    host.nodes["node1"].has_qdevice_vote = true;
    EXPECT_TRUE(steps(plan_qdevice_setup(host, "10.0.0.9")).empty());
    EXPECT_EQ(problems(plan_qdevice_setup(host, "10.0.0.8")),
              Texts{"a QDevice is already configured"});
    EXPECT_EQ(steps(plan_qdevice_remove(host)).front(),
              "apply corosync.conf version 4 on all members");

    host.configuration = recorded("after-addnode.conf");
    facts_of(host).has_qdevice_certificate = true;
    EXPECT_EQ(steps(plan_qdevice_remove(host)).size(), 4U) << "its keys go too";

    host.configuration =
        with_member(recorded("after-addnode.conf"), {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value();
    EXPECT_EQ(problems(plan_qdevice_setup(host, "10.0.0.9")),
              (Texts{"node3 is offline, and every node needs the QDevice certificate", "odd"}));
}

TEST(QuorumDevice, AnEditAwaitsTheVotesThatItHad) {
    ClusterState host =
        member(with_device(recorded("after-addnode.conf"), {"10.0.0.9", "ffsplit", 1}).value());
    const std::string text =
        with_device(recorded("after-addnode.conf"), {"10.0.0.8", "ffsplit", 1}).value();
    const auto voters = [&] {
        const Plan plan = plan_edit(host, text);
        const auto* const await = plan.steps.back().action.as<AwaitDevice>();
        return await == nullptr ? 0 : await->voters.size();
    };
    EXPECT_EQ(voters(), 0U);
    host.nodes["node2"].has_qdevice_vote = true;
    EXPECT_EQ(voters(), 1U);
    host.qdevice_votes = true;
    EXPECT_EQ(voters(), 2U);
    const Texts made = steps(plan_edit(host, text));
    EXPECT_LT(std::ranges::find(made, "start corosync-qdevice on node2"),
              std::ranges::find(made, "apply corosync.conf version 4 on all members"));
}

TEST(QuorumDevice, ARepeatedEditStartsItWhereItsVoteIsMissing) {
    ClusterState host =
        member(with_device(recorded("after-addnode.conf"), {"10.0.0.9", "ffsplit", 1}).value());
    host.nodes["node2"].has_qdevice_vote = true;
    EXPECT_TRUE(plan_edit(host, *host.configuration).steps.empty());
    host.nodes["node2"].has_qdevice_vote = false;
    const Plan plan = plan_edit(host, *host.configuration);
    ASSERT_EQ(plan.steps.size(), 2U);
    EXPECT_EQ(steps(plan).front(), "start corosync-qdevice on node2");
    EXPECT_TRUE(plan.steps.back().action.is<AwaitDevice>());
}

TEST(QuorumDevice, FollowsTheVotesOfTheNodes) {
    std::string text = recorded("after-addnode.conf");
    text = with_device(with_member(text, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value(),
                       {"10.0.0.9", "lms", 2})
               .value();
    const auto votes = [](const std::string& configuration) {
        return parse_corosync_conf(configuration)
            ->section("quorum")
            .section("device")
            .value("votes");
    };
    text = with_member(text, {"node4", {}, 0, {{0, {"10.0.0.4"}}}}).value();
    EXPECT_EQ(votes(text), "2");
    text = with_votes(text, "node4", 1).value();
    EXPECT_EQ(votes(text), "3");
    text = without_member(without_member(text, "node4").value(), "node3").value();
    EXPECT_EQ(votes(text), "1");
}

}  // namespace
}  // namespace cfsgate::clients
