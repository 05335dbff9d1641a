// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/plans.h"

#include <thread>

#include <gtest/gtest.h>

#include "clients/cluster/formats/join_text.h"
#include "clients/cluster/node/network_probe.h"
#include "clients/cluster/plans/separate_tree.h"
#include "store/base/base64.h"
#include "tests/unit/clients/cluster/hosts.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

TEST(PlanCreate, MakesAClusterAndIsDoneThen) {
    Host host = host_alone();
    EXPECT_EQ(
        steps(plan_create(host, cluster())),
        (Texts{"make the key /etc/corosync/authkey", "write /etc/corosync/corosync.conf",
               "run systemctl restart corosync", "put version 1 of corosync.conf into the tree",
               "run systemctl restart cfsgated",
               "wait until this node has quorum and the cluster's tree",
               "run cfsgate cluster updatecerts"}));
    host = member(recorded("create-default.conf"));
    EXPECT_TRUE(steps(plan_create(host, cluster())).empty());
}

TEST(PlanCreate, GoesOnWhereItWasInterrupted) {
    Host host = host_alone();
    host.has_key = true;
    host.file = host.tree = recorded("create-default.conf");
    EXPECT_EQ(steps(plan_create(host, cluster())),
              (Texts{"run systemctl restart corosync", "run systemctl restart cfsgated",
                     "wait until this node has quorum and the cluster's tree",
                     "run cfsgate cluster updatecerts"}));
}

TEST(PlanCreate, NamesAllProblemsAtOnce) {
    Host host = host_alone();
    host.has_corosync = host.daemon = false;
    host.unit.clear();
    host.addresses.clear();
    host.interfaces.clear();
    host.file = recorded("after-addnode.conf");
    EXPECT_EQ(problems(plan_create(host, cluster())).size(), 6U);
    host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(problems(plan_create(host, cluster())),
              Texts{"this node is in a cluster already: testcl"});
}

TEST(PlanCreate, TheOriginalIsNotEndedByTheDaemonThatIsMissing) {
    Host host = host_alone();
    host.daemon = false;
    EXPECT_EQ(plan_create(host, cluster()).problems.at(0).cure, "systemctl start cfsgated");
    host.unit = "pve-cluster";
    for (const Plan& plan : {plan_create(host, cluster()), plan_delnode(host, {"node2"})}) {
        EXPECT_EQ(plan.problems.at(0).cure,
                  "systemctl start pve-cluster; if the original runs there: install "
                  "cfsgate-pmxcfs");
    }
}

TEST(PlanCreate, TheExampleOfAPackageIsNoCluster) {
    Host host = host_alone();
    host.file =
        "totem {\n cluster_name: debian\n}\nnodelist {\n node {\n ring0_addr: 127.0.0.1\n }\n}\n";
    EXPECT_TRUE(problems(plan_create(host, cluster())).empty());
}

TEST(PlanJoin, TheVoteComesLast) {
    const Host host = host_alone("node2", "10.0.0.2");
    const Plan plan = plan_join(host, peer(recorded("create-default.conf")), second());
    EXPECT_EQ(
        steps(plan),
        (Texts{"run on node1: cfsgate cluster addnode node2 --votes=0 --link0=10.0.0.2",
               "copy node1:/etc/corosync/authkey to /etc/corosync/authkey",
               "run systemctl stop cfsgated",
               "copy node1:/etc/pve/corosync.conf to /etc/corosync/corosync.conf",
               "run corosync -t", "begin with an empty store, and keep the old one beside it",
               "run systemctl restart corosync", "run systemctl start cfsgated",
               "wait until this node has quorum and the cluster's tree",
               "run on node1: cfsgate cluster votes node2 1", "run cfsgate cluster updatecerts"}));
    EXPECT_TRUE(plan.steps.back().stays);
    EXPECT_EQ(describe(plan.steps[0].undo[0]),
              "run on node1: cfsgate cluster delnode node2 --address=10.0.0.2");
}

TEST(PlanJoin, ANodeThatWasOffDisturbsNobodyMeanwhile) {
    const std::string newest = recorded("after-addnode.conf");
    Host host = member(recorded("create-default.conf"));
    host.name = "node2";
    host.interfaces = {"10.0.0.2"};
    host.in_step = false;
    const auto first = [&] { return steps(plan_join(host, peer(newest), second())).front(); };
    EXPECT_EQ(first(), "run systemctl stop corosync");
    host.file = newest;
    EXPECT_EQ(first(), "run on node1: cfsgate cluster addnode node2 --votes=0 --link0=10.0.0.2");
}

TEST(PlanJoin, AMemberOfTheOriginalIsAskedByItsOwnTool) {
    Peer there = peer(recorded("create-default.conf"));
    there.manager = Peer::Manager::Original;
    const Plan plan = plan_join(host_alone("node2", "10.0.0.2"), there, second());
    const Texts all = steps(plan);
    // Forced it would take the place of another host of this name.
    EXPECT_EQ(all[0], "run on node1: pvecm addnode node2 --votes 00 --link0 10.0.0.2");
    EXPECT_EQ(describe(plan.steps[0].undo[0]),
              "run on node1: ! grep -q '_addr: 10.0.0.2$' /etc/pve/corosync.conf || pvecm delnode "
              "node2");
    EXPECT_EQ(all[9], "run cfsgate cluster votes node2 1");

    // One that is on its list already has to keep its votes.
    there.tree = recorded("after-addnode.conf");
    EXPECT_EQ(steps(plan_join(host_alone("node2", "10.0.0.2"), there, second()))[0],
              "run on node1: pvecm addnode node2 --force 1 --link0 10.0.0.2");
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
    Host host = host_alone("node2", "10.0.0.2");
    EXPECT_EQ(plan_join(host, peer(text), second()).notes.at(0),
              "the quorum device does not vote for this node yet; on node1: cfsgate cluster "
              "qdevice-setup 10.0.0.9");
    host.has_device_keys = true;
    EXPECT_EQ(plan_join(host, peer(text), second()).notes.size(), 1U);
}

TEST(PlanJoin, AMemberWithoutItsVoteGetsIt) {
    std::string text = recorded("after-addnode.conf");
    Host host = member(text);
    host.name = "node2";
    EXPECT_TRUE(steps(plan_join(host, peer(text), second())).empty());
    text.replace(text.rfind("quorum_votes: 1"), 15, "quorum_votes: 0");
    EXPECT_EQ(steps(plan_join(host, peer(text), second())),
              Texts{"run on node1: cfsgate cluster votes node2 1"});
}

TEST(PlanJoin, NamesAllProblemsAtOnce) {
    Host host = host_alone("node2", "10.0.0.2");
    host.guests = {"100"};
    host.has_key = true;
    host.interfaces = {"10.0.0.3"};
    Peer there = peer(recorded("create-default.conf"));
    there.chatter = "welcome";
    there.clock_ahead = -9;
    EXPECT_EQ(problems(plan_join(host, there, second())),
              (Texts{"on node1 commands by ssh print: welcome", "clock", "address", "leftovers",
                     "guests"}));
    there.error = "refused";
    EXPECT_EQ(problems(plan_join(host, there, second())).front(), "node1 cannot be asked: refused");
    host = member(recorded("after-addnode.conf"));
    host.interfaces = {"10.0.0.2"};
    host.tree->replace(host.tree->find("testcl"), 6, "other");
    const Plan plan = plan_join(host, peer(recorded("create-default.conf")), second());
    EXPECT_EQ(problems(plan), Texts{"member"});
    EXPECT_NE(plan.problems[0].cure.find("on this node: cfsgate cluster leave"), std::string::npos);
}

TEST(PlanCatchUp, TakesTheNewestOfItsOwnCluster) {
    const std::string old = recorded("create-default.conf");
    const std::string newer = recorded("after-addnode.conf");
    const std::string foreign = replaced(newer, "testcl", "other");
    const RingFiles own{"", old, "key"};
    const auto all = [&](const std::vector<RingFiles>& others) {
        return steps(plan_catch_up("node1", own, others));
    };
    const Texts configuration{"write /etc/corosync/corosync.conf", "run corosync -t"};
    EXPECT_EQ(all({{"n2", old, "key"}, {"n3", newer, ""}, {"n4", newer, "key"}}), configuration);
    EXPECT_EQ(all({{"n2", newer, "new"}}),
              (Texts{"write /etc/corosync/authkey", configuration[0], configuration[1]}));
    EXPECT_EQ(all({{"n2", old, ""}, {"n3", old, "new"}}), Texts{"write /etc/corosync/authkey"});
    // A local edit is the administrator's.
    EXPECT_EQ(all({{"n2", replaced(old, "secauth", "# secauth"), "key"}}), Texts());
    const std::string damaged = replaced(newer, "nodelist {", "nodelist");
    EXPECT_EQ(all({{"n2", foreign, "new"}, {"n3", damaged, "new"}}), Texts());
    EXPECT_EQ(steps(plan_catch_up("node1", {"", newer, "key"}, {{"n2", old, "old"}})), Texts());
    EXPECT_EQ(problems(plan_catch_up("node3", own, {{"n2", newer, "key"}})),
              Texts{"node3 is no member any more, says n2"});
}

// Until corosync reads it again the ring uses the key from before, which some members have in another file by then.
TEST(PlanCatchUp, KeepsItsKeyWhileAnExchangeIsUnfinished) {
    const std::string text = recorded("after-addnode.conf");
    const RingFiles own{"", text, "old"};
    const std::vector<RingFiles> exchanged{{"n2", text, "new"}, {"n2", text, "old"}};
    EXPECT_EQ(steps(plan_catch_up("node1", own, exchanged)), Texts());
    const RingFiles not_yet{"n3", text, "old"};
    const RingFiles off{"", text, "older"};
    EXPECT_EQ(steps(plan_catch_up("node1", own, {exchanged[0], exchanged[1], not_yet})), Texts());
    const auto written = [](const Plan& plan) {
        return std::get<WriteHostFile>(plan.steps.at(0).action).content;
    };
    EXPECT_EQ(written(plan_catch_up("node1", off, {exchanged[0], exchanged[1], not_yet})), "old");
    // The exchange is done, and only its last step was cut short on a member.
    EXPECT_EQ(
        written(plan_catch_up("node1", own, {{"n3", text, "new"}, exchanged[0], exchanged[1]})),
        "new");
    const Texts write{"write /etc/corosync/authkey"};
    EXPECT_EQ(steps(plan_catch_up("node1", off, exchanged)), write);
    EXPECT_EQ(
        steps(plan_catch_up("node1", {"", text, ""}, {{"n2", text, ""}, {"n3", text, "new"}})),
        write);
}

TEST(PlanAddnode, IsDoneOnce) {
    EXPECT_EQ(steps(plan_addnode(member(recorded("create-default.conf")), second())),
              Texts{"give version 2 of corosync.conf to all members"});
    EXPECT_TRUE(steps(plan_addnode(member(recorded("after-addnode.conf")), second())).empty());
    NewMember moved = second();
    moved.links[0].address = "10.0.0.7";
    EXPECT_EQ(problems(plan_addnode(member(recorded("after-addnode.conf")), moved)),
              Texts{"node2 is a member already"});
    EXPECT_EQ(problems(plan_addnode(host_alone(), second())), Texts{"this node is in no cluster"});
}

TEST(PlanDelnode, WhoRunsLosesItsVoteFirst) {
    Host host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(steps(plan_delnode(host, {"node2"})),
              (Texts{"give version 3 of corosync.conf to all members", "run corosync-cfgtool -k 2",
                     "give version 4 of corosync.conf to all members"}));
    host.tree = with_member(*host.tree, {"node3", {}, 1, {{0, {"10.0.0.3"}}}}).value();
    EXPECT_EQ(problems(plan_delnode(host, {"node2"})),
              Texts{"without node2 the others have no quorum: 1 of 2 votes are there"});
    host.tree = recorded("after-addnode.conf");
    host.online = {"node1"};
    EXPECT_EQ(steps(plan_delnode(host, {"node2"})),
              Texts{"give version 3 of corosync.conf to all members"});
    EXPECT_TRUE(steps(plan_delnode(host, {"node3"})).empty());
    EXPECT_EQ(problems(plan_delnode(host, {"node1"})), Texts{"a node cannot remove itself"});
    host.in_step = false;
    EXPECT_EQ(problems(plan_delnode(host, {"node2"})).size(), 1U);
}

TEST(PlanDelnode, AnotherHostOfTheSameNameStays) {
    const Host host = member(recorded("after-addnode.conf"));
    EXPECT_TRUE(steps(plan_delnode(host, {"node2"}, "10.0.0.7")).empty());
    EXPECT_EQ(steps(plan_delnode(host, {"node2"}, "10.0.0.2")),
              steps(plan_delnode(host, {"node2"})));
}

// --- A node that is gone ---

/// Of three nodes; the third one is not there.
Host survivor() {
    const NewMember third{"node3", {}, 1, {{0, {"10.0.0.3"}}}};
    Host host = member(with_member(recorded("after-addnode.conf"), third).value());
    host.online = {"node1", "node2"};
    return host;
}

TEST(PlanRemove, TheNodeIsSwitchedOffBeforeAndCleanedAfterwards) {
    const Plan early = plan_remove(survivor(), {"node2"}, {}, KnownKeys::Keep);
    ASSERT_EQ(problems(early), Texts{"node2 is still there"});
    EXPECT_EQ(early.problems[0].cure, "switch it off for good");
    // Its daemon would write the files anew from its tree if they were only deleted.
    for (const Plan& plan : {plan_remove(survivor(), {"node3"}, {}, KnownKeys::Keep),
                             plan_delnode(survivor(), {"node3"})}) {
        EXPECT_NE(plan.notes.at(0).find(": cfsgate cluster clean --allow unreachable-cluster"),
                  std::string::npos);
    }
}

const Guest kOnSharedDisk{"100", "qemu-server", "name: a\nscsi0: ceph:vm-100-disk-0,size=8G\n"};
const Guest kOnOwnDisk{"101", "lxc",
                       "rootfs: local-lvm:vm-101-disk-0,size=8G\n[before]\nrootfs: ceph:x\n"};
constexpr const char* kStorages =
    "dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tvgname pve\n\nrbd: ceph\n\tpool p\n\n"
    "dir: nas\n\tpath /mnt/nas\n\tshared 1\n";

TEST(PlanGuestsTake, GuestsWithDisksOnTheDeadNodeStay) {
    Plan plan =
        plan_guests_take(survivor(), "node3", "node1", {kOnSharedDisk, kOnOwnDisk}, kStorages);
    EXPECT_EQ(problems(plan), Texts{"power"});
    plan.problems.clear();
    EXPECT_EQ(steps(plan),
              Texts{"move nodes/node3/qemu-server/100.conf to nodes/node1/qemu-server/100.conf"});
    ASSERT_EQ(plan.notes.size(), 1U);
    EXPECT_NE(plan.notes[0].find("guest 101 stays: it has disks on node3 (local-lvm)"),
              std::string::npos);
}

TEST(PlanGuestsTake, ANodeThatIsThereKeepsItsGuests) {
    const Plan plan = plan_guests_take(survivor(), "node2", "node1", {kOnSharedDisk}, kStorages);
    EXPECT_EQ(problems(plan), Texts{"node2 is there, and may run its guests"});
    EXPECT_TRUE(plan.steps.empty());
    EXPECT_TRUE(steps(plan_guests_take(survivor(), "node3", "node1", {}, kStorages)).empty());
    Host only_daemon_off = survivor();
    only_daemon_off.reached = {"node2", "node3"};
    EXPECT_EQ(
        problems(plan_guests_take(only_daemon_off, "node3", "node1", {kOnSharedDisk}, kStorages)),
        Texts{"corosync on node3 answers: it runs, and so may its guests"});
}

TEST(PlanGuestsTake, AnotherMemberCanGetThemIfItIsThere) {
    Plan plan = plan_guests_take(survivor(), "node3", "node2", {kOnSharedDisk}, kStorages);
    EXPECT_EQ(problems(plan), Texts{"power"});
    plan.problems.clear();
    EXPECT_EQ(steps(plan),
              Texts{"move nodes/node3/qemu-server/100.conf to nodes/node2/qemu-server/100.conf"});
    EXPECT_EQ(problems(plan_guests_take(survivor(), "node3", "node4", {kOnSharedDisk}, kStorages)),
              Texts{"node4 is no member that is there"});
}

TEST(Guests, OwnStoragesAreThoseThatNobodyElseReaches) {
    Guest guest = kOnSharedDisk;
    EXPECT_TRUE(local_storages_of(guest, kStorages).empty());
    guest.configuration =
        "ide2: local:iso/a.iso,media=cdrom\nscsi1: nas:1/a.qcow2\nefidisk0: local:1/b\nscsihw: "
        "local:x\n";
    EXPECT_EQ(local_storages_of(guest, kStorages), Texts{"local"});
}

TEST(PlanRemove, TakesTheNodeOutOfTheListAndOfAllFiles) {
    Traces traces;
    traces.directories = {"node3"};
    traces.files = {{"storage.cfg", "nfs: a\n\tnodes node1,node3\n"}, {"jobs.cfg", "vzdump: b\n"}};
    EXPECT_EQ(
        steps(plan_remove(survivor(), {"node3"}, traces, KnownKeys::Keep)),
        (Texts{"keep the tree as it is now: snapshot removal-of-node3-TIME",
               "give version 4 of corosync.conf to all members", "take node3 out of storage.cfg",
               "remove nodes/node3 from the tree, with all that is in it"}));
    Host host = survivor();
    host.tree = recorded("after-addnode.conf");
    EXPECT_TRUE(steps(plan_remove(host, {"node3"}, {}, KnownKeys::Replace)).empty())
        << "it is done";
    // An earlier call that ended before the keys were new.
    Traces directory;
    directory.directories = {"node3"};
    const Texts rest = steps(plan_remove(host, {"node3"}, directory, KnownKeys::Replace));
    EXPECT_EQ(rest[1], "make the key /etc/corosync/authkey.new");
    EXPECT_EQ(rest.back(), "remove nodes/node3 from the tree, with all that is in it");
    traces.guests["node3"] = {kOnSharedDisk, kOnOwnDisk};
    EXPECT_EQ(problems(plan_remove(survivor(), {"node3"}, traces, KnownKeys::Keep)),
              Texts{"guests"});
    EXPECT_EQ(problems(plan_remove(survivor(), {"node2"}, {}, KnownKeys::Keep)),
              Texts{"node2 is still there"});
}

TEST(PlanRekey, EveryNodeHasTheFileBeforeTheFirstUsesIt) {
    Host host = survivor();
    const std::string use =
        "ln -f /etc/corosync/authkey /etc/corosync/authkey.before && "
        "mv /etc/corosync/authkey.new /etc/corosync/authkey && corosync -t";
    const Texts all{
        "make the key /etc/corosync/authkey.new",
        "copy /etc/corosync/authkey.new to 10.0.0.2:/etc/corosync/authkey.new",
        "run on 10.0.0.2: " + use,
        "run sh -c " + use,
        "run corosync-cfgtool -R",
        "run on 10.0.0.2: rm -f /etc/corosync/authkey.before /etc/corosync/authkey.new.*",
        "run sh -c rm -f /etc/corosync/authkey.before /etc/corosync/authkey.new.*",
        "wait until all nodes are together with the new key",
        "make the key priv/authkey.key in the tree",
        "write authkey.pub, the public part of priv/authkey.key"};
    Texts made;
    for (const Step& step : steps_to_new_keys(host, {"node3"}))
        made.push_back(describe(step.action));
    EXPECT_EQ(made, all);
    EXPECT_EQ(problems(plan_rekey(host)), Texts{"absent"});
    host.online.push_back("node3");
    EXPECT_TRUE(problems(plan_rekey(host)).empty());
}

TEST(PlanRotateCa, NodesThatAreAwayCatchUpLater) {
    const Plan plan = plan_rotate_ca(survivor(), {"node1", "node1", "10.0.0.1"});
    const std::string renew = "cfsgate cluster updatecerts --force || pvecm updatecerts --force";
    EXPECT_EQ(steps(plan),
              (Texts{"run on 10.0.0.2: true", "make the key priv/pve-root-ca.key in the tree",
                     "sign the certificate of the cluster's authority",
                     "sign the certificate of node1", "run on 10.0.0.2: " + renew}));
    EXPECT_EQ(plan.notes.back(), "on node3, when there again: cfsgate cluster updatecerts");
}

// --- Leaving ---

TEST(PlanLeave, TheOthersAreToldFirstAndTheRingsKeyGoesLast) {
    const Host host = member(recorded("after-addnode.conf"));
    Peer other = peer(*host.tree);
    other.host = "node2";
    const Plan plan = plan_leave(host, other, "");
    const Texts made = steps(plan);
    EXPECT_EQ(made,
              (Texts{"run on node2: cfsgate cluster delnode node1 --allow ha",
                     "run systemctl stop corosync", "remove /etc/corosync/corosync.conf",
                     "run systemctl stop cfsgated",
                     "make a store of this node's part of the tree, without the cluster's keys",
                     "run systemctl start cfsgated", "remove /etc/corosync/authkey",
                     "run cfsgate cluster updatecerts",
                     "run on node2: cfsgate cluster remove node1 --allow guests --allow absent",
                     "delete the store that has the cluster's tree"}));
    Texts back;
    for (const Action& action : plan.steps[0].undo) back.push_back(describe(action));
    EXPECT_EQ(
        back,
        (Texts{"run on node2: cfsgate cluster addnode node1 --votes=0 --nodeid=1 --link0=10.0.0.1",
               "copy node2:/etc/pve/corosync.conf to /etc/corosync/corosync.conf",
               "run systemctl restart corosync",
               "wait until this node has quorum and the cluster's tree",
               "run on node2: cfsgate cluster votes node1 1"}));
    EXPECT_TRUE(plan.steps[1].undo.empty()) << "it would start with an old corosync.conf";
    EXPECT_TRUE(steps(plan_leave(host_alone(), {}, "")).empty()) << "it is done";
    // An earlier call was interrupted.
    Host leaving = host_alone();
    leaving.is_leaving = true;
    EXPECT_EQ(steps(plan_leave(leaving, other, "")), Texts(made.begin() + 6, made.end()));
}

TEST(PlanLeave, NamesWhatStandsInTheWay) {
    const Host host = member(recorded("after-addnode.conf"));
    Peer nobody;
    nobody.error = "none is there";
    EXPECT_EQ(problems(plan_leave(host, nobody, kStorages)),
              (Texts{"no other member can be told: none is there", "storage:ceph", "storage:nas"}));
}

TEST(PlanClean, RemovesWhatIsLeftOfAClusterThatIsGone) {
    Host host = host_alone();
    EXPECT_TRUE(steps(plan_clean(host, "")).empty());
    host.has_key = true;
    host.file = recorded("after-addnode.conf");
    EXPECT_EQ(steps(plan_clean(host, "")),
              (Texts{"run systemctl stop corosync", "remove /etc/corosync/corosync.conf",
                     "remove /etc/corosync/authkey"}));
    host.daemon = false;
    EXPECT_EQ(problems(plan_clean(host, "")), Texts{"daemon"}) << "it may be a member that lives";
    host = member(recorded("after-addnode.conf"));
    EXPECT_EQ(problems(plan_clean(host, "")), Texts{"other members of the cluster are there"});
    host.online = {"node1"};
    EXPECT_EQ(problems(plan_clean(host, kStorages)),
              (Texts{"gone", "storage:ceph", "storage:nas"}));
}

TEST(Guests, SharedStoragesAreThoseThatOthersReachToo) {
    const std::string storages = std::string(kStorages) +
                                 "\nnfs: theirs\n\tnodes node2,node3\n\nnfs: mine\n\tnodes node1\n"
                                 "\nnfs: off\n\tdisable 1\n";
    EXPECT_EQ(shared_storages_of("node1", storages), (Texts{"ceph", "nas"}));
    EXPECT_EQ(shared_storages_of("node2", storages), (Texts{"ceph", "nas", "theirs"}));
}

TEST(Guests, TheNextIdIsTheLowestFreeOneOfTheRange) {
    EXPECT_EQ(next_free_id({}, id_range_in("keyboard: de\n")), 100U);
    EXPECT_EQ(next_free_id({100, 101, 103}, {}), 102U);
    const IdRange range = id_range_in("next-id: lower=200,upper=202\n");
    EXPECT_EQ(next_free_id({100, 200}, range), 201U);
    EXPECT_EQ(next_free_id({200, 201}, range), std::nullopt);
    EXPECT_EQ(id_range_in("next-id: upper=500").lower, 100U);
}

/// A directory, if `content` is null.
void add_entry(store::SavedTree& tree, const char* path, const char* content) {
    const std::size_t slash = std::string_view(path).rfind('/');
    Entry entry;
    entry.inode.number = InodeNumber(tree.entries.size() + 2);
    entry.inode.type = content == nullptr ? EntryType::Directory : EntryType::File;
    entry.inode.name = slash == std::string_view::npos ? path : path + slash + 1;
    const std::string above(path, slash == std::string_view::npos ? 0 : slash);
    entry.inode.parent = above.empty() ? kRootInode : store::resolve(tree, above).value();
    entry.content = content == nullptr ? "" : content;
    tree.entries.push_back(entry);
}

TEST(PlanJoin, TheStoreTellsOfGuestsIfTheDaemonIsSilent) {
    Host host = host_alone("node2", "10.0.0.2");
    host.daemon = false;
    store::SavedTree tree;
    for (const char* folder : {"nodes", "nodes/node2", "nodes/node2/lxc", "firewall"})
        add_entry(tree, folder, nullptr);
    add_entry(tree, "nodes/node2/lxc/100.conf", "arch: amd64\n");
    add_entry(tree, "firewall/100.fw", "[RULES]\n");
    add_own_tree(host, tree);
    const Peer there = peer(recorded("create-default.conf"));
    EXPECT_EQ(problems(plan_join(host, there, second())), Texts{"guests"});
    const auto guests = guests_in(tree, "node2");
    ASSERT_EQ(guests.size(), 1U);
    EXPECT_EQ(guests[0].id + guests[0].folder + guests[0].configuration + guests[0].firewall,
              "100lxcarch: amd64\n[RULES]\n");

    // A member whose daemon is off: its guests are in the cluster's tree.
    add_entry(tree, "corosync.conf", there.tree->c_str());
    add_own_tree(host, tree);
    EXPECT_EQ(problems(plan_join(host, there, second())), Texts());
    host.tree = replaced(*there.tree, "testcl", "other");
    EXPECT_EQ(problems(plan_join(host, there, second())), (Texts{"member", "guests"}));

    Host damaged = host_alone("node2", "10.0.0.2");
    damaged.hidden_tree = "no tree can be had";
    EXPECT_EQ(problems(plan_join(damaged, there, second())), Texts{"guests"});
}

TEST(SeparateTree, LeavesTheNodeWhatIsItsOwn) {
    store::SavedTree tree;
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
    for (const Entry& entry : tree.entries) {
        if (!entry.inode.is_directory()) left[entry.inode.name] = entry.content;
    }
    EXPECT_EQ(left, (std::map<std::string, std::string>{{"100.conf", "mine"},
                                                        {"storage.cfg", "nfs: a\n\tnodes n1\n"},
                                                        {"user.cfg", "user:root@pam:1:\n"}}));
    EXPECT_TRUE(store::resolve(tree, "nodes/n1/lxc"));
    EXPECT_FALSE(store::resolve(tree, "nodes/n2"));
}

TEST(WithoutNode, EachFileInItsOwnWay) {
    EXPECT_EQ(
        without_node("storage.cfg",
                     "# mine\nnfs: a\n\tnodes n1,n2\n\tserver s\n\ndir: b\n\tnodes n2\n\nrbd: c\n",
                     "n2"),
        "# mine\nnfs: a\n\tnodes n1\n\tserver s\n\nrbd: c\n");
    EXPECT_EQ(without_node("ha/groups.cfg", "group: g\n\tnodes n2:2,n1:1,n20\n", "n2"),
              "group: g\n\tnodes n1:1,n20\n");
    EXPECT_EQ(
        without_node("replication.cfg",
                     "local: 100-0\n\ttarget n2\n\tsource n1\n\nlocal: 101-0\n\ttarget n1\n", "n2"),
        "local: 101-0\n\ttarget n1\n");
    EXPECT_EQ(
        without_node("priv/authorized_keys",
                     "ssh-rsa AAA root@n1\nssh-rsa BBB root@n2\nssh-rsa CCC root@xn2\nend", "n2"),
        "ssh-rsa AAA root@n1\nssh-rsa CCC root@xn2\nend");
    const std::string other = "pool: x\n\tcomment n2\n";
    for (const std::string& path : files_that_name_nodes()) {
        EXPECT_EQ(without_node(path, other, "n2"), other) << path;
    }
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
        "dir: local\n\tpath /var/lib/vz\n\nlvmthin: fast\n\tvgname pve\n\n"
        "nfs: nas\n\tserver s\n\nnfs: unused\n\tserver u\n";
    const GuestWorld cluster{
        {100}, "nfs: nas\n\tserver s\n\tnodes node1\n", "next-id: lower=200\n"};
    const Guest one{"101", "qemu-server", "scsi0: fast:vm-101-disk-0\nscsi1: nas:101/a\n",
                    "[RULES]\n"};
    KeptGuests kept = keep_guests("node2", {{one}, own}, cluster, TakenIds::Refuse);
    EXPECT_TRUE(kept.problems.empty());
    EXPECT_EQ(actions(kept),
              (Texts{"write nodes/node2/qemu-server/101.conf in the tree",
                     "write firewall/101.fw in the tree",
                     "bring the storages of this host into storage.cfg: fast, nas"}));
    EXPECT_EQ(with_storages("node2", own, cluster.storages, {"fast", "nas"}).value(),
              "nfs: nas\n\tnodes node1,node2\n\tserver s\n\n"
              "lvmthin: fast\n\tnodes node2\n\tvgname pve\n\n");

    Guest taken{"100", "lxc", "arch: amd64\n"};
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Refuse);
    ASSERT_EQ(kept.problems.size(), 1U);
    EXPECT_NE(kept.problems[0].cure.find("--renumber"), std::string::npos);
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Renumber);
    EXPECT_TRUE(kept.problems.empty());
    EXPECT_EQ(actions(kept)[0], "write nodes/node2/lxc/200.conf in the tree");
    EXPECT_EQ(kept.notes.size(), 2U);
    taken.runs = true;
    kept = keep_guests("node2", {{taken, one}, own}, cluster, TakenIds::Renumber);
    ASSERT_EQ(kept.problems.size(), 1U);
    EXPECT_EQ(kept.problems[0].name, "running");

    const GuestWorld other{{}, "nfs: nas\n\tserver another\n", ""};
    EXPECT_EQ(keep_guests("node2", {{one}, own}, other, TakenIds::Refuse).problems.size(), 1U);
}

TEST(KeepGuests, TheirTextsOutliveAnInterruptedJoin) {
    const OwnGuests own{{{"101", "lxc", "a: \xff\n", "[RULES]\n"}}, "dir: local\n"};
    const OwnGuests read = read_own_guests(saved_text(own)).value();
    ASSERT_EQ(read.guests.size(), 1U);
    EXPECT_EQ(read.guests[0].id + read.guests[0].folder, "101lxc");
    EXPECT_EQ(read.guests[0].configuration + read.guests[0].firewall, "a: \xff\n[RULES]\n");
    EXPECT_EQ(read.storages, own.storages);
    EXPECT_FALSE(read_own_guests("{\"guests\":"));

    const KeptGuests kept = keep_guests("node2", own, {}, TakenIds::Refuse);
    Host host = host_alone("node2", "10.0.0.2");
    const Texts all = steps(plan_join(host, peer(recorded("create-default.conf")), second(), kept));
    EXPECT_EQ(all.front(), "write /var/lib/pve-cluster/guests-that-join");
    // Killed behind the vote: the guests are still written.
    const std::string text = with_member(recorded("create-default.conf"), second()).value();
    host = member(text);
    host.name = "node2";
    EXPECT_EQ(
        steps(plan_join(host, peer(text), second(), kept)),
        (Texts{"write nodes/node2/lxc/101.conf in the tree", "write firewall/101.fw in the tree",
               "remove /var/lib/pve-cluster/guests-that-join"}));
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
    EXPECT_EQ(actions(kept), (Texts{"write firewall/200.fw in the tree",
                                    "write nodes/node2/lxc/103.conf in the tree"}));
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
    const Host host = member(recorded("create-default.conf"));
    EXPECT_EQ(problems(plan_votes(host, "node1", 0)), Texts{"nobody would have a vote"});
    EXPECT_TRUE(steps(plan_votes(host, "node1", 1)).empty());
    EXPECT_EQ(steps(plan_votes(host, "node1", 2)),
              Texts{"give version 2 of corosync.conf to all members"});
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
    EXPECT_EQ(steps(*first), (Texts{"make the directory priv in the tree",
                                    "make the directory nodes/node1 in the tree",
                                    "make the key priv/authkey.key in the tree",
                                    "write authkey.pub, the public part of priv/authkey.key",
                                    "make the key pve-www.key in the tree",
                                    "make the key nodes/node1/pve-ssl.key in the tree",
                                    "make the key priv/pve-root-ca.key in the tree",
                                    "sign the certificate of the cluster's authority",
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
