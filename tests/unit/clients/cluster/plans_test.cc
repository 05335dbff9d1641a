// SPDX-License-Identifier: Apache-2.0

#include <thread>

#include <gtest/gtest.h>

#include "clients/cluster/formats/join_text.h"
#include "clients/cluster/node/network_probe.h"
#include "clients/cluster/plans/catch_up.h"
#include "clients/cluster/plans/create.h"
#include "clients/cluster/plans/guests_take.h"
#include "clients/cluster/plans/join.h"
#include "clients/cluster/plans/leave.h"
#include "clients/cluster/plans/membership.h"
#include "clients/cluster/plans/rekey.h"
#include "clients/cluster/plans/remove.h"
#include "clients/cluster/plans/rotate_ca.h"
#include "clients/cluster/plans/separate_tree.h"
#include "clients/cluster/plans/updatecerts.h"
#include "store/base/base64.h"
#include "store/pve/datacenter.h"
#include "store/pve/storage_config.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

TEST(PlanCreate, MakesAClusterAndIsDoneThen) {
    ClusterState host = host_alone();
    EXPECT_EQ(steps(plan_create(host, cluster())),
              (Texts{"generate /etc/corosync/authkey", "write /etc/corosync/corosync.conf",
                     "restart corosync", "save corosync.conf version 1 in /etc/pve",
                     "restart cfsgated", "wait until this node has quorum and is in sync",
                     "update the node's keys and certificates"}));
    host = member(recorded("create-default.conf"));
    EXPECT_TRUE(steps(plan_create(host, cluster())).empty());
}

TEST(PlanCreate, GoesOnWhereItWasInterrupted) {
    ClusterState host = host_alone();
    host.local.has_key = true;
    host.local.file = host.configuration = recorded("create-default.conf");
    EXPECT_EQ(steps(plan_create(host, cluster())),
              (Texts{"restart corosync", "restart cfsgated",
                     "wait until this node has quorum and is in sync",
                     "update the node's keys and certificates"}));
}

TEST(PlanCreate, NamesAllProblemsAtOnce) {
    ClusterState host = host_alone();
    host.local.has_corosync = false;
    set_daemon_down(host);
    host.local.unit.clear();
    host.local.addresses.clear();
    facts_of(host).interfaces.clear();
    host.local.file = recorded("after-addnode.conf");
    EXPECT_EQ(problems(plan_create(host, cluster())).size(), 6U);
    host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(problems(plan_create(host, cluster())),
              Texts{"this node is already a member of the cluster testcl"});
}

TEST(PlanCreate, TheOriginalIsNotEndedByTheDaemonThatIsMissing) {
    ClusterState host = host_alone();
    set_daemon_down(host);
    EXPECT_EQ(plan_create(host, cluster()).problems.at(0).cure, "systemctl start cfsgated");
    host.local.unit = "pve-cluster";
    for (const Plan& plan : {plan_create(host, cluster()), plan_delnode(host, {"node2"})}) {
        EXPECT_EQ(
            plan.problems.at(0).cure,
            "systemctl start pve-cluster; if that unit runs pmxcfs, install cfsgate-pmxcfs first");
    }
}

TEST(PlanCreate, TheExampleOfAPackageIsNoCluster) {
    ClusterState host = host_alone();
    host.local.file =
        "totem {\n cluster_name: debian\n}\nnodelist {\n node {\n ring0_addr: 127.0.0.1\n }\n}\n";
    EXPECT_TRUE(problems(plan_create(host, cluster())).empty());
}

TEST(PlanJoin, TheVoteComesLast) {
    const ClusterState host = host_alone("node2", "10.0.0.2");
    const Plan plan = plan_join(host, peer(recorded("create-default.conf")), second());
    EXPECT_EQ(
        steps(plan),
        (Texts{"add node2 to the node list via node1", "stop cfsgated",
               "install the cluster's corosync.conf", "install the cluster's authkey",
               "check the corosync configuration", "move the local store aside", "restart corosync",
               "start cfsgated", "wait until this node has quorum and is in sync",
               "update the node's keys and certificates", "give node2 1 vote via node1"}));
    EXPECT_EQ(plan.steps[0].action.as<AddMember>()->member.votes, 0U);
    EXPECT_TRUE(plan.steps.back().stays);
    EXPECT_EQ(describe(plan.steps[0].undo[0]), "delete node2 from the node list via node1");
}

TEST(PlanJoin, ANodeThatWasOffDisturbsNobodyMeanwhile) {
    const std::string newest = recorded("after-addnode.conf");
    ClusterState host = member(recorded("create-default.conf"));
    host.local.name = "node2";
    facts_of(host).interfaces = {"10.0.0.2"};
    host.in_sync = false;
    const auto first = [&] { return steps(plan_join(host, peer(newest), second())).front(); };
    EXPECT_EQ(first(), "stop corosync");
    host.local.file = newest;
    EXPECT_EQ(first(), "add node2 to the node list via node1");
}

TEST(PlanJoin, AMemberOfTheOriginalIsAskedByItsOwnTool) {
    JoinContact there = peer(recorded("create-default.conf"));
    there.info.software = MemberSoftware::Pvecm;
    const Plan plan = plan_join(host_alone("node2", "10.0.0.2"), there, second());
    const Texts all = steps(plan);
    // A forced add would replace another host of this name.
    EXPECT_EQ(plan.steps[0].action.as<AddMember>()->admission, Admission::NewNode);
    EXPECT_EQ(all[10], "give node2 1 vote") << "pvecm cannot change votes";

    there.info.configuration = recorded("after-addnode.conf");
    const Plan again = plan_join(host_alone("node2", "10.0.0.2"), there, second());
    EXPECT_EQ(again.steps.at(0).action.as<AddMember>()->admission, Admission::Rejoin);
    EXPECT_TRUE(again.steps.at(0).undo.empty());
}

TEST(PlanJoin, AQuorumDeviceWithoutVotesOfItsOwnStopsItBefore) {
    std::string text = recorded("create-default.conf");
    text.replace(text.find("quorum {"), 8, "quorum {\n  device {\n    model: net\n  }");
    const Texts found = problems(plan_join(host_alone("node2", "10.0.0.2"), peer(text), second()));
    ASSERT_EQ(found.size(), 1U);
    EXPECT_NE(found[0].find("while the cluster has a QDevice"), std::string::npos);
}

TEST(PlanJoin, ANodeThatWasInstalledAnewHasNoQuorumDevice) {
    const std::string text =
        with_device(recorded("after-addnode.conf"), {"10.0.0.9", "ffsplit", 1}).value();
    ClusterState host = host_alone("node2", "10.0.0.2");
    EXPECT_EQ(plan_join(host, peer(text), second()).notes.at(0),
              "the QDevice does not vote for this node yet; on node1: cfsgate cluster "
              "qdevice-setup 10.0.0.9");
    facts_of(host).has_qdevice_certificate = true;
    EXPECT_EQ(plan_join(host, peer(text), second()).notes.size(), 1U);
}

TEST(PlanJoin, AMemberWithoutItsVoteGetsIt) {
    std::string text = recorded("after-addnode.conf");
    ClusterState host = member(text);
    host.local.name = "node2";
    EXPECT_TRUE(steps(plan_join(host, peer(text), second())).empty());
    text.replace(text.rfind("quorum_votes: 1"), 15, "quorum_votes: 0");
    EXPECT_EQ(steps(plan_join(host, peer(text), second())),
              (Texts{"update the node's keys and certificates", "give node2 1 vote via node1"}));
}

TEST(PlanJoin, NamesAllProblemsAtOnce) {
    ClusterState host = host_alone("node2", "10.0.0.2");
    host.guests = {"100"};
    host.local.has_key = true;
    facts_of(host).interfaces = {"10.0.0.3"};
    JoinContact there = peer(recorded("create-default.conf"));
    there.info.shell_output = "welcome";
    there.info.clock_ahead = -9;
    EXPECT_EQ(problems(plan_join(host, there, second())),
              (Texts{"root's shell on node1 prints text in SSH sessions: welcome", "clock",
                     "address", "leftovers", "guests"}));
    there.error = "refused";
    EXPECT_EQ(problems(plan_join(host, there, second())).front(), "refused");
    host = member(recorded("after-addnode.conf"));
    facts_of(host).interfaces = {"10.0.0.2"};
    host.configuration->replace(host.configuration->find("testcl"), 6, "other");
    const Plan plan = plan_join(host, peer(recorded("create-default.conf")), second());
    EXPECT_EQ(problems(plan), Texts{"member"});
    EXPECT_NE(plan.problems[0].cure.find("on this node: cfsgate cluster leave"), std::string::npos);
}

/// Without a key, it has no quorum.
SurveyedMember offering(const std::string& name, const std::string& text, const std::string& key,
                        const std::string& previous_key = "") {
    return surveyed(
        name, {.stored = text, .quorate = !key.empty(), .key = key, .previous_key = previous_key});
}

TEST(PlanCatchUp, TakesTheNewestOfItsOwnCluster) {
    const std::string old = recorded("create-default.conf");
    const std::string newer = recorded("after-addnode.conf");
    const std::string foreign = replaced(newer, "testcl", "other");
    const RingFiles own{old, "key"};
    const auto all = [&](const Survey& others) {
        return steps(plan_catch_up("node1", own, others));
    };
    const Texts configuration{"write /etc/corosync/corosync.conf",
                              "check the corosync configuration"};
    EXPECT_EQ(
        all({offering("n2", old, "key"), offering("n3", newer, ""), offering("n4", newer, "key")}),
        configuration);
    EXPECT_EQ(all({offering("n2", newer, "new")}),
              (Texts{"write /etc/corosync/authkey", configuration[0], configuration[1]}));
    EXPECT_EQ(all({offering("n2", old, ""), offering("n3", old, "new")}),
              Texts{"write /etc/corosync/authkey"});
    EXPECT_EQ(all({surveyed("n2", {.stored = old, .key = "new"})}), Texts()) << "it has no quorum";
    // A local edit is the administrator's.
    EXPECT_EQ(all({offering("n2", replaced(old, "secauth", "# secauth"), "key")}), Texts());
    const std::string damaged = replaced(newer, "nodelist {", "nodelist");
    EXPECT_EQ(all({offering("n2", foreign, "new"), offering("n3", damaged, "new")}), Texts());
    EXPECT_EQ(steps(plan_catch_up("node1", {newer, "key"}, {offering("n2", old, "old")})), Texts());
    EXPECT_EQ(problems(plan_catch_up("node3", own, {offering("n2", newer, "key")})),
              Texts{"node3 has been removed from the cluster, according to n2"});
}

// Until corosync reads it again the ring uses the key from before, which some members have in another file by then.
TEST(PlanCatchUp, KeepsItsKeyWhileAnExchangeIsUnfinished) {
    const std::string text = recorded("after-addnode.conf");
    const RingFiles own{text, "old"};
    const SurveyedMember exchanged = offering("n2", text, "new", "old");
    EXPECT_EQ(steps(plan_catch_up("node1", own, {exchanged})), Texts());
    const SurveyedMember not_yet = offering("n3", text, "old");
    const RingFiles off{text, "older"};
    EXPECT_EQ(steps(plan_catch_up("node1", own, {exchanged, not_yet})), Texts());
    const auto written = [](const Plan& plan) {
        return plan.steps.at(0).action.as<WriteHostFile>()->content;
    };
    EXPECT_EQ(written(plan_catch_up("node1", off, {exchanged, not_yet})), "old");
    // The exchange is done, and only its last step was cut short on a member.
    EXPECT_EQ(written(plan_catch_up("node1", own, {offering("n3", text, "new"), exchanged})),
              "new");
    const Texts write{"write /etc/corosync/authkey"};
    EXPECT_EQ(steps(plan_catch_up("node1", off, {exchanged})), write);
    EXPECT_EQ(steps(plan_catch_up("node1", {text, ""},
                                  {offering("n2", text, ""), offering("n3", text, "new")})),
              write);
}

TEST(PlanAddnode, IsDoneOnce) {
    EXPECT_EQ(steps(plan_addnode(member(recorded("create-default.conf")), second())),
              Texts{"apply corosync.conf version 2 on all members"});
    EXPECT_TRUE(steps(plan_addnode(member(recorded("after-addnode.conf")), second())).empty());
    NewMember moved = second();
    moved.links[0].address = "10.0.0.7";
    EXPECT_EQ(problems(plan_addnode(member(recorded("after-addnode.conf")), moved)),
              Texts{"node2 is already a member"});
    EXPECT_EQ(problems(plan_addnode(host_alone(), second())),
              Texts{"this node is not in a cluster"});
}

TEST(PlanDelnode, WhoRunsLosesItsVoteFirst) {
    ClusterState host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(steps(plan_delnode(host, {"node2"})),
              (Texts{"apply corosync.conf version 3 on all members", "stop corosync on node2",
                     "apply corosync.conf version 4 on all members"}));
    host.configuration =
        with_member(*host.configuration, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value();
    EXPECT_EQ(quorum_losses(host, plan_delnode(host, {"node2"})), Texts{"1 of 2"});
    host.configuration = recorded("after-addnode.conf");
    set_online(host, {"node1"});
    EXPECT_EQ(steps(plan_delnode(host, {"node2"})),
              Texts{"apply corosync.conf version 3 on all members"});
    EXPECT_TRUE(steps(plan_delnode(host, {"node3"})).empty());
    EXPECT_EQ(problems(plan_delnode(host, {"node1"})), Texts{"a node cannot remove itself"});
    host.in_sync = false;
    EXPECT_EQ(problems(plan_delnode(host, {"node2"})).size(), 1U);
}

TEST(PlanDelnode, AnotherHostOfTheSameNameStays) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    EXPECT_TRUE(steps(plan_delnode(host, {"node2"}, "10.0.0.7")).empty());
    EXPECT_EQ(steps(plan_delnode(host, {"node2"}, "10.0.0.2")),
              steps(plan_delnode(host, {"node2"})));
}

// --- A node that is gone ---

/// Of three nodes; the third one is not there.
ClusterState survivor() {
    const NewMember third{"node3", {}, 1, {{0, {"10.0.0.3"}}}};
    ClusterState host = member(with_member(recorded("after-addnode.conf"), third).value());
    set_online(host, {"node1", "node2"});
    return host;
}

TEST(PlanRemove, TheNodeIsSwitchedOffBeforeAndCleanedAfterwards) {
    const Plan early = plan_remove(survivor(), {"node2"}, {}, std::nullopt);
    ASSERT_EQ(problems(early), Texts{"node2 is still online"});
    EXPECT_EQ(early.problems[0].cure,
              "power it off permanently, or run 'cfsgate cluster leave' on it");
    // Its daemon would write the files anew from its tree if they were only deleted.
    for (const Plan& plan : {plan_remove(survivor(), {"node3"}, {}, std::nullopt),
                             plan_delnode(survivor(), {"node3"})}) {
        EXPECT_NE(plan.notes.at(0).find(": cfsgate cluster clean --allow unreachable-cluster"),
                  std::string::npos);
    }
}

const Guest kOnSharedDisk{"100", "qemu-server", "name: a\nscsi0: ceph:vm-100-disk-0,size=8G\n"};
const Guest kOnOwnDisk{"101", "lxc",
                       "rootfs: local-lvm:vm-101-disk-0,size=8G\n[before]\nrootfs: ceph:x\n"};
constexpr const char* kStorages =
    "dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tvgname pve\n\nrbd: ceph\n\tpool "
    "p\n\ndir: nas\n\tpath /mnt/nas\n\tshared 1\n";

TEST(PlanGuestsTake, GuestsWithDisksOnTheDeadNodeStay) {
    Plan plan = plan_guests_take(survivor(), "node3", "node1", {kOnSharedDisk, kOnOwnDisk},
                                 {{"storage.cfg", kStorages}});
    EXPECT_EQ(problems(plan), Texts{"power"});
    plan.problems.clear();
    EXPECT_EQ(steps(plan),
              Texts{"move nodes/node3/qemu-server/100.conf to nodes/node1/qemu-server/100.conf"});
    ASSERT_EQ(plan.notes.size(), 1U);
    EXPECT_NE(
        plan.notes[0].find("guest 101 is not moved: rootfs (local-lvm:vm-101-disk-0) is on local"),
        std::string::npos);
}

TEST(PlanGuestsTake, ANodeThatIsThereKeepsItsGuests) {
    const Plan plan = plan_guests_take(survivor(), "node2", "node1", {kOnSharedDisk},
                                       {{"storage.cfg", kStorages}});
    EXPECT_EQ(problems(plan), Texts{"node2 is online, and may be running its guests"});
    EXPECT_TRUE(plan.steps.empty());
    EXPECT_TRUE(
        steps(plan_guests_take(survivor(), "node3", "node1", {}, {{"storage.cfg", kStorages}}))
            .empty());
    ClusterState only_daemon_off = survivor();
    only_daemon_off.nodes["node3"].corosync = Health::Up;
    EXPECT_EQ(problems(plan_guests_take(only_daemon_off, "node3", "node1", {kOnSharedDisk},
                                        {{"storage.cfg", kStorages}})),
              Texts{"corosync on node3 is still connected, so its guests may be running"});
}

TEST(PlanGuestsTake, AnotherMemberCanGetThemIfItIsThere) {
    Plan plan = plan_guests_take(survivor(), "node3", "node2", {kOnSharedDisk},
                                 {{"storage.cfg", kStorages}});
    EXPECT_EQ(problems(plan), Texts{"power"});
    plan.problems.clear();
    EXPECT_EQ(steps(plan),
              Texts{"move nodes/node3/qemu-server/100.conf to nodes/node2/qemu-server/100.conf"});
    EXPECT_EQ(problems(plan_guests_take(survivor(), "node3", "node4", {kOnSharedDisk},
                                        {{"storage.cfg", kStorages}})),
              Texts{"node4 is not an online member"});
}

TEST(PlanRemove, TakesTheNodeOutOfTheListAndOfAllFiles) {
    Traces traces;
    traces.directories = {"node3"};
    traces.files = {{"storage.cfg", "nfs: a\n\tnodes node1,node3\n"}, {"jobs.cfg", "vzdump: b\n"}};
    EXPECT_EQ(
        steps(plan_remove(survivor(), {"node3"}, traces, std::nullopt)),
        (Texts{snapshot_step("removal-of-node3-"), "apply corosync.conf version 4 on all members",
               "remove node3 from storage.cfg", "delete the directory /etc/pve/nodes/node3"}));
    ClusterState host = survivor();
    host.configuration = recorded("after-addnode.conf");
    EXPECT_TRUE(steps(plan_remove(host, {"node3"}, {}, kNewKey)).empty()) << "it is done";
    // An earlier call that ended before the keys were new.
    Traces directory;
    directory.directories = {"node3"};
    const Texts rest = steps(plan_remove(host, {"node3"}, directory, kNewKey));
    EXPECT_EQ(rest[1], "install the new authkey on node2");
    EXPECT_EQ(rest.back(), "delete the directory /etc/pve/nodes/node3");
    traces.guests["node3"] = {kOnSharedDisk, kOnOwnDisk};
    EXPECT_EQ(problems(plan_remove(survivor(), {"node3"}, traces, std::nullopt)), Texts{"guests"});
    EXPECT_EQ(problems(plan_remove(survivor(), {"node2"}, {}, std::nullopt)),
              Texts{"node2 is still online"});
}

TEST(PlanRekey, EveryNodeHasTheFileBeforeTheFirstUsesIt) {
    ClusterState host = survivor();
    const Texts all{
        "install the new authkey on node2", "install the new authkey",
        "reload corosync on all members",   "delete the previous authkey on node2",
        "delete the previous authkey",      "wait until all members use the new authkey",
        "replace the ticket signing key"};
    Texts made;
    for (const Step& step : steps_to_new_keys(host, {"node3"}, kNewKey))
        made.push_back(describe(step.action));
    EXPECT_EQ(made, all);
    EXPECT_EQ(problems(plan_rekey(host, kNewKey)), Texts{"absent"});
    set_online(host, {"node1", "node2", "node3"});
    EXPECT_TRUE(problems(plan_rekey(host, kNewKey)).empty());
}

TEST(PlanRotateCa, NodesThatAreAwayCatchUpLater) {
    const Plan plan = plan_rotate_ca(survivor(), {"node1", "node1", "10.0.0.1"});

    EXPECT_EQ(
        steps(plan),
        (Texts{"generate /etc/pve/priv/pve-root-ca.key", "sign the certificate of the cluster CA",
               "sign the certificate of node1", "reload pvedaemon and pveproxy",
               "issue a new node certificate on node2", "reload pvedaemon and pveproxy on node2"}));
    EXPECT_EQ(plan.notes.back(),
              "run 'cfsgate cluster updatecerts' on these nodes when they are back: node3");
}

// --- Leaving ---

TEST(PlanLeave, TheOthersAreToldFirstAndTheRingsKeyGoesLast) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    JoinContact other = peer(*host.configuration);
    other.host = "node2";
    const Plan plan = plan_leave(host, other, "");
    const Texts made = steps(plan);
    EXPECT_EQ(
        made,
        (Texts{"delete node1 from the node list on node2", "stop corosync",
               "delete /etc/corosync/corosync.conf", "stop cfsgated",
               "create a standalone store with this node's data and without the cluster's keys",
               "start cfsgated", "delete /etc/corosync/authkey",
               "update the node's keys and certificates",
               "remove the files of node1 and rotate the cluster keys on node2",
               "delete the local copy of the cluster's store"}));
    Texts back;
    for (const Action& action : plan.steps[0].undo) back.push_back(describe(action));
    EXPECT_EQ(back,
              (Texts{"add node1 to the node list via node2", "install the cluster's corosync.conf",
                     "start corosync", "wait until this node has quorum and is in sync",
                     "give node1 1 vote via node2"}));
    EXPECT_EQ(plan.steps[0].undo[0].as<AddMember>()->member.id, 1U);
    EXPECT_TRUE(plan.steps[1].undo.empty()) << "it would start with an old corosync.conf";
    EXPECT_TRUE(steps(plan_leave(host_alone(), {}, "")).empty()) << "it is done";
    // An earlier call was interrupted.
    ClusterState leaving = host_alone();
    leaving.local.is_leaving = true;
    EXPECT_EQ(steps(plan_leave(leaving, other, "")), Texts(made.begin() + 6, made.end()));
}

TEST(PlanLeave, NamesWhatStandsInTheWay) {
    const ClusterState host = member(recorded("after-addnode.conf"));
    JoinContact nobody;
    nobody.error = "none is there";
    EXPECT_EQ(
        problems(plan_leave(host, nobody, kStorages)),
        (Texts{"cannot contact another member: none is there", "storage:ceph", "storage:nas"}));
}

TEST(PlanClean, RemovesWhatIsLeftOfAClusterThatIsGone) {
    ClusterState host = host_alone();
    EXPECT_TRUE(steps(plan_clean(host, "")).empty());
    host.local.has_key = true;
    host.local.file = recorded("after-addnode.conf");
    EXPECT_EQ(steps(plan_clean(host, "")),
              (Texts{"stop corosync", "delete /etc/corosync/corosync.conf",
                     "delete /etc/corosync/authkey"}));
    set_daemon_down(host);
    EXPECT_EQ(problems(plan_clean(host, "")), Texts{"daemon"}) << "it may be a member that lives";
    host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(problems(plan_clean(host, "")), Texts{"other members of the cluster are online"});
    set_online(host, {"node1"});
    EXPECT_EQ(problems(plan_clean(host, kStorages)),
              (Texts{"gone", "storage:ceph", "storage:nas"}));
}

TEST(Guests, SharedStoragesAreThoseThatOthersReachToo) {
    const std::string storages =
        std::string(kStorages) +
        "\nnfs: theirs\n\tnodes node2,node3\n\nnfs: mine\n\tnodes node1\n\nnfs: off\n\tdisable 1\n";
    EXPECT_EQ(pve::shared_storages_of("node1", storages), (Texts{"ceph", "nas"}));
    EXPECT_EQ(pve::shared_storages_of("node2", storages), (Texts{"ceph", "nas", "theirs"}));
}

TEST(Guests, TheNextIdIsTheLowestFreeOneOfTheRange) {
    EXPECT_EQ(pve::next_free_vmid({}, pve::vmid_range("keyboard: de\n")), 100U);
    EXPECT_EQ(pve::next_free_vmid({100, 101, 103}, {}), 102U);
    const pve::VmidRange range = pve::vmid_range("next-id: lower=200,upper=202\n");
    EXPECT_EQ(pve::next_free_vmid({100, 200}, range), 201U);
    EXPECT_EQ(pve::next_free_vmid({200, 201}, range), std::nullopt);
    EXPECT_EQ(pve::vmid_range("next-id: upper=500").lower, 100U);
}

/// A directory, if `content` is null.
void add_entry(store::MemoryTree& tree, const char* path, const char* content) {
    const std::size_t slash = std::string_view(path).rfind('/');
    Entry entry;
    entry.inode.number = InodeNumber(tree.nodes().size() + 2);
    entry.inode.type = content == nullptr ? EntryType::Directory : EntryType::File;
    entry.inode.name = slash == std::string_view::npos ? path : path + slash + 1;
    const std::string above(path, slash == std::string_view::npos ? 0 : slash);
    entry.inode.parent = above.empty() ? kRootInode : tree.resolve(above).value();
    entry.content = content == nullptr ? "" : content;
    entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
    tree.put(entry.inode, entry.content);
}

TEST(PlanJoin, TheStoreTellsOfGuestsIfTheDaemonIsSilent) {
    ClusterState host = host_alone("node2", "10.0.0.2");
    set_daemon_down(host);
    store::MemoryTree tree;
    for (const char* folder : {"nodes", "nodes/node2", "nodes/node2/lxc", "firewall"})
        add_entry(tree, folder, nullptr);
    add_entry(tree, "nodes/node2/lxc/100.conf", "arch: amd64\n");
    add_entry(tree, "firewall/100.fw", "[RULES]\n");
    add_own_tree(host, tree);
    const JoinContact there = peer(recorded("create-default.conf"));
    EXPECT_EQ(problems(plan_join(host, there, second())), Texts{"guests"});
    const auto guests = guests_in(tree, "node2");
    ASSERT_EQ(guests.size(), 1U);
    EXPECT_EQ(guests[0].id + guests[0].folder + guests[0].configuration + guests[0].firewall,
              "100lxcarch: amd64\n[RULES]\n");

    // A member whose daemon is off: its guests are in the cluster's tree.
    add_entry(tree, "corosync.conf", there.info.configuration->c_str());
    add_own_tree(host, tree);
    EXPECT_EQ(problems(plan_join(host, there, second())), Texts());
    host.configuration = replaced(*there.info.configuration, "testcl", "other");
    EXPECT_EQ(problems(plan_join(host, there, second())), (Texts{"member", "guests"}));

    ClusterState damaged = host_alone("node2", "10.0.0.2");
    damaged.guests_error = "no tree can be had";
    EXPECT_EQ(problems(plan_join(damaged, there, second())), Texts{"guests"});
}

TEST(SeparateTree, LeavesTheNodeWhatIsItsOwn) {
    store::MemoryTree tree;
    for (const char* folder :
         {"nodes", "nodes/n1", "nodes/n1/lxc", "nodes/n2", "nodes/n2/lxc", "priv"}) {
        add_entry(tree, folder, nullptr);
    }
    const auto add = [&](const char* path, const char* content) { add_entry(tree, path, content); };
    add("nodes/n1/lxc/100.conf", "mine");
    add("nodes/n1/pve-ssl.key", "secret");
    add("nodes/n2/lxc/101.conf", "theirs");
    add("priv/authkey.key", "secret");
    add("corosync.conf", "totem {}");
    add("storage.cfg", "nfs: a\n\tnodes n1,n2\n");
    add("user.cfg", "user:root@pam:1:\n");
    separate_tree(tree, "n1");
    std::map<std::string, std::string> left;
    for (const auto& [number, entry] : tree.nodes()) {
        if (!entry.inode.is_directory()) left[entry.inode.name] = *entry.content;
    }
    EXPECT_EQ(left, (std::map<std::string, std::string>{{"100.conf", "mine"},
                                                        {"storage.cfg", "nfs: a\n\tnodes n1\n"},
                                                        {"user.cfg", "user:root@pam:1:\n"}}));
    EXPECT_TRUE(tree.resolve("nodes/n1/lxc"));
    EXPECT_FALSE(tree.resolve("nodes/n2"));
}

TEST(JoinText, IsThatOfTheWebPage) {
    const auto text =
        make_join_text(recorded("after-addnode.conf"), "node1", "10.0.0.1", "AB:CD").value();
    const auto read = read_join_text(text).value();
    EXPECT_EQ(read.address, "10.0.0.1");
    EXPECT_EQ(read.fingerprint, "AB:CD");
    EXPECT_EQ(read.cluster, "testcl");
    const auto bytes = decode_base64(text).value();
    for (const char* part : {R"("peerLinks":{"0":"10.0.0.1"})", R"("ring_addr":["10.0.0.1"])",
                             R"("interface":{"0":{"linknumber":"0"}})"}) {
        EXPECT_NE(bytes.find(part), std::string::npos) << part << " in " << bytes;
    }
    EXPECT_FALSE(make_join_text(recorded("after-addnode.conf"), "node9", "", ""));
    for (const std::string& bad : {std::string(), std::string("n1"), text.substr(0, 100)}) {
        EXPECT_FALSE(read_join_text(bad)) << bad;
    }
}

Texts actions(const KeptGuests& kept) {
    Texts texts;
    for (const Action& action : kept.actions) texts.push_back(describe(action));
    return texts;
}

TEST(KeepGuests, TheyComeWithTheStoragesOfTheirDisks) {
    const std::string own =
        "dir: local\n\tpath /var/lib/vz\n\nlvmthin: fast\n\tvgname pve\n\nnfs: nas\n\tserver "
        "s\n\nnfs: unused\n\tserver u\n";
    const GuestWorld cluster{
        {100}, "nfs: nas\n\tserver s\n\tnodes node1\n", "next-id: lower=200\n"};
    const Guest one{"101", "qemu-server", "scsi0: fast:vm-101-disk-0\nscsi1: nas:101/a\n",
                    "[RULES]\n"};
    KeptGuests kept = keep_guests("node2", {{one}, own}, cluster, TakenIds::Refuse);
    EXPECT_TRUE(kept.problems.empty());
    EXPECT_EQ(actions(kept), (Texts{"import from this host's storage.cfg",
                                    "write /etc/pve/nodes/node2/qemu-server/101.conf",
                                    "write /etc/pve/firewall/101.fw"}));
    EXPECT_EQ(
        kept.actions.at(0).as<ImportEntries>()->text,
        "lvmthin: fast\n\tnodes node2\n\tvgname pve\n\nnfs: nas\n\tnodes node2\n\tserver s\n\n");

    Guest taken{"100", "lxc", "arch: amd64\n"};
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Refuse);
    ASSERT_EQ(kept.problems.size(), 1U);
    EXPECT_NE(kept.problems[0].cure.find("--renumber"), std::string::npos);
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Renumber);
    EXPECT_TRUE(kept.problems.empty());
    EXPECT_EQ(actions(kept)[1], "write /etc/pve/nodes/node2/lxc/200.conf");
    EXPECT_EQ(kept.notes, Texts{"guest 100 now has VMID 200"});
    taken.runs = true;
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Renumber);
    ASSERT_EQ(kept.problems.size(), 1U);
    EXPECT_EQ(kept.problems[0].name, "running");

    const GuestWorld other{{}, "nfs: nas\n\tserver another\n", ""};
    EXPECT_EQ(keep_guests("node2", {{one}, own}, other, TakenIds::Refuse).problems.size(), 1U);
}

TEST(KeepGuests, TheirTextsOutliveAnInterruptedJoin) {
    const OwnGuests own{{{"101", "lxc", "a: \xff\n", "[RULES]\n"}},
                        "dir: local\n",
                        {},
                        {{"priv/storage/a.pw", "\xfe"}}};
    const OwnGuests read = read_own_guests(saved_text(own)).value();
    ASSERT_EQ(read.guests.size(), 1U);
    EXPECT_EQ(read.guests[0].id + read.guests[0].folder, "101lxc");
    EXPECT_EQ(read.guests[0].configuration + read.guests[0].firewall, "a: \xff\n[RULES]\n");
    EXPECT_EQ(read.storages, own.storages);
    EXPECT_EQ(read.files, own.files);
    EXPECT_FALSE(read_own_guests("{\"guests\":"));

    const KeptGuests kept = keep_guests("node2", own, {}, TakenIds::Refuse);
    ClusterState host = host_alone("node2", "10.0.0.2");
    const Texts all = steps(plan_join(host, peer(recorded("create-default.conf")), second(), kept));
    EXPECT_EQ(all.front(), "write /var/lib/pve-cluster/guests-that-join");
    // Killed behind the vote: the guests are still written.
    const std::string text = with_member(recorded("create-default.conf"), second()).value();
    host = member(text);
    host.local.name = "node2";
    EXPECT_EQ(steps(plan_join(host, peer(text), second(), kept)),
              (Texts{"write /etc/pve/nodes/node2/lxc/101.conf", "write /etc/pve/firewall/101.fw",
                     "delete /var/lib/pve-cluster/guests-that-join"}));
}

TEST(KeepGuests, RulesThatAnInterruptedJoinHasNotWrittenFollow) {
    const Guest whole{"101", "lxc", "a: 1\n", "[RULES]\n"};
    const Guest renumbered{"102", "lxc", "b: 2\n", "[RULES]\nb\n"};
    const Guest missing{"103", "lxc", "c: 3\n"};
    OwnGuests own{{whole, renumbered, missing}, ""};
    leave_missing(own, {{"101", "lxc", "a: 1\n", "changed since"}, {"200", "lxc", "b: 2\n"}});
    // Also if this join is interrupted in its turn.
    own = read_own_guests(saved_text(own)).value();
    const KeptGuests kept = keep_guests("node2", own, {{101, 200}, "", ""}, TakenIds::Refuse);
    EXPECT_TRUE(kept.problems.empty());
    EXPECT_EQ(actions(kept),
              (Texts{"write /etc/pve/firewall/200.fw", "write /etc/pve/nodes/node2/lxc/103.conf"}));
}

TEST(KeepGuests, ATakenVmidStopsARepeatedJoin) {
    const OwnGuests own =
        read_own_guests(saved_text({{{"101", "lxc", "rootfs: lvm:vm-101-disk-0\n"}}, ""})).value();
    const KeptGuests kept = keep_guests("node2", own, {{101}, "", ""}, TakenIds::Renumber);
    const std::string text = with_member(recorded("create-default.conf"), second()).value();
    ClusterState host = member(text);
    host.local.name = "node2";
    const Plan plan = plan_join(host, peer(text), second(), kept);
    ASSERT_EQ(plan.problems.size(), 1U);
    EXPECT_TRUE(plan.problems[0].text.starts_with("the cluster already uses VMID 101"));
    EXPECT_TRUE(plan.problems[0].cure.starts_with("back up the cluster's guest"));
}

TEST(KeepGuests, ARollbackDeletesTheirTextsOnlyWithTheirStoreInPlace) {
    const auto undo_of_saving = [](const OwnGuests& own) {
        const Plan plan =
            plan_join(host_alone("node2", "10.0.0.2"), peer(recorded("create-default.conf")),
                      second(), keep_guests("node2", own, {}, TakenIds::Refuse));
        Texts texts;
        for (const Action& action : plan.steps.at(0).undo) texts.push_back(describe(action));
        return texts;
    };
    const OwnGuests own{{{"101", "lxc", "a: 1\n"}}, ""};
    EXPECT_EQ(undo_of_saving(own), (Texts{"restore the previous store",
                                          "delete /var/lib/pve-cluster/guests-that-join"}));
    EXPECT_EQ(undo_of_saving(read_own_guests(saved_text(own)).value()), Texts{});
}

TEST(KeepGuests, AnotherGuestIsNotTakenForAnImportedOne) {
    OwnGuests own{{{"101", "lxc", "a: 1\n"},
                   {"102", "lxc", "a: 1\n"},
                   {"103", "lxc", "rootfs: lvm:vm-103-disk-0\n"},
                   {"104", "lxc", "rootfs: lvm:vm-104-disk-0\n"}},
                  ""};
    leave_missing(own, {{"101", "lxc", "a: 1\n"},
                        {"103", "lxc", "memory: 64\nrootfs: lvm:vm-103-disk-0\n"},
                        {"104", "lxc", "rootfs: lvm:vm-104-disk-1\n"}});
    EXPECT_EQ(ids_of(own.guests), "102, 104");
}

TEST(KeepGuests, EveryChangeSinceThePlanIsNamed) {
    const OwnGuests planned{{{"101", "lxc", "a: 1\n"}, {"102", "lxc", "b: 2\n"}}, ""};
    const auto names = [&](const OwnGuests& now, const std::string& ids) {
        const Status same = check_unchanged(planned, now);
        return !same && same.error().detail.find(": " + ids + ";") != std::string::npos;
    };
    EXPECT_TRUE(check_unchanged(planned, planned).has_value());
    OwnGuests now = planned;
    now.storages = "dir: new\n";
    EXPECT_TRUE(names(now, "101, 102"));
    EXPECT_TRUE(check_unchanged({}, {{}, now.storages}).has_value());
    now = planned;
    now.guests[1].firewall = "[RULES]\n";
    EXPECT_TRUE(names(now, "102"));
    now.guests[0].id = "103";
    EXPECT_TRUE(names(now, "103, 102, 101"));
}

TEST(Network, ProblemsAreJudgedByWhatCorosyncNeeds) {
    const auto names = [](const NetworkTrial& trial) {
        Texts found;
        for (const Problem& problem : problems_of_network(trial, "from a to b"))
            found.push_back(problem.name);
        return found;
    };
    EXPECT_EQ(names({.sent = 200, .answered = 199, .median_ms = 4, .large_pass = true}), Texts{});
    EXPECT_EQ(names({.sent = 200}), Texts{"network"});
    EXPECT_EQ(names({.sent = 200, .answered = 190, .median_ms = 11, .large_pass = false}),
              (Texts{"mtu", "loss", "latency"}));
}

TEST(Network, PacketsComeBackFromOneWhoAnswers) {
    std::thread answering(
        [] { EXPECT_TRUE(answer_trials("127.0.0.99", std::chrono::hours(1), Trials::One)); });
    const auto trial = try_network("127.0.0.99", std::chrono::milliseconds(300)).value();
    answering.join();
    EXPECT_GT(trial.answered, 0U);
    EXPECT_TRUE(trial.large_pass);
    EXPECT_FALSE(try_network("no address", std::chrono::milliseconds(1)));
}

TEST(PlanVotes, SomebodyMustHaveOne) {
    const ClusterState host = member(recorded("create-default.conf"));
    EXPECT_EQ(problems(plan_votes(host, "node1", 0)), Texts{"no node would have a vote"});
    EXPECT_TRUE(steps(plan_votes(host, "node1", 1)).empty());
    EXPECT_EQ(steps(plan_votes(host, "node1", 2)),
              Texts{"apply corosync.conf version 2 on all members"});
}

TEST(Plans, ProblemsAreOverruledByName) {
    const std::vector<Problem> all{{"clock", "a", "b"}, {"", "c", "d"}};
    EXPECT_EQ(remaining(all, {"clock", ""}).size(), 1U);
    EXPECT_EQ(remaining(all, {}).size(), 2U);
}

TEST(ClusterPlans, UpdatecertsMakesWhatIsMissingAndNothingElse) {
    const NodeNames names{"node1", "node1", "10.0.0.1"};
    constexpr Moment kMoment = 1'800'000'000;
    TreeKeys keys;
    keys.missing_directories = {"priv", "nodes/node1"};
    const auto first = plan_updatecerts(keys, names, kMoment, false);
    ASSERT_TRUE(first);
    EXPECT_EQ(
        steps(*first),
        (Texts{"create /etc/pve/priv", "create /etc/pve/nodes/node1",
               "generate /etc/pve/priv/authkey.key", "write the public key /etc/pve/authkey.pub",
               "generate /etc/pve/pve-www.key", "generate /etc/pve/nodes/node1/pve-ssl.key",
               "generate /etc/pve/priv/pve-root-ca.key", "sign the certificate of the cluster CA",
               "sign the certificate of node1"}));

    keys.missing_directories.clear();
    keys.login_key = keys.login_public = keys.web_secret = "there";
    keys.node_key = make_rsa_key(2048).value();
    keys.authority.key = make_rsa_key(2048).value();
    keys.authority.certificate = make_authority(keys.authority.key, "unit", kMoment).value();
    keys.node_certificate =
        make_node_certificate(keys.authority, keys.node_key, names, 1, kMoment).value();
    const auto again = plan_updatecerts(keys, names, kMoment, false);
    EXPECT_TRUE(steps(again.value()).empty());
    EXPECT_EQ(steps(plan_updatecerts(keys, names, kMoment, true).value()).size(), 1U);
    const NodeNames moved{"node1", "node1", "10.0.0.9"};
    EXPECT_EQ(steps(plan_updatecerts(keys, moved, kMoment, false).value()),
              Texts{"sign the certificate of node1"});
}

}  // namespace
}  // namespace cfsgate::clients
