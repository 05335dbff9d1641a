// SPDX-License-Identifier: Apache-2.0
// What a plan does to guests and users, and when it needs --force.
#include <algorithm>
#include <utility>

#include "store/changeset/merge.h"
#include "tests/unit/store/changeset/plan_fixture.h"

namespace cfsgate::store {
namespace {

constexpr const char* kWeb = "nodes/n1/qemu-server/100.conf";

Lines reasons(const Plan& plan) {
    Lines texts;
    for (const PlanRefusal& refusal : plan.refusals) texts.push_back(refusal.text);
    return texts;
}

class EffectsTest : public PlanTest {
protected:
    EffectsTest() {
        make_nodes();
        for (const char* path : {"ha", "priv", "priv/storage", "sdn", "firewall", "virtual-guest"})
            apply(MakeDirectory{path});
    }
    /// The plan for everything after the file has gone from one content to the other.
    Plan reverting(const std::string& path, const std::string& before, const std::string& after,
                   Proposal proposal = {}) {
        put(path, before);
        const Sequence then = last();
        put(path, after);
        return plan("", then, std::move(proposal));
    }
    void run_guests_since(std::uint32_t time) {
        facts.activity[100] = {GuestActivity::State::Running, time};
    }
    std::string text(const std::string& path) const { return test::content_of(*store, path); }
};

TEST_F(EffectsTest, TheHardwareOfARunningGuestNeedsForce) {
    EXPECT_EQ(reasons(reverting(kWeb, "memory: 32\n", "memory: 48\n")), Lines{});
    run_guests_since(1000);
    const Plan hardware = reverting(kWeb, "memory: 32\nname: a\n", "memory: 48\nname: b\n");
    ASSERT_EQ(hardware.refusals.size(), 1U);
    EXPECT_TRUE(
        hardware.refusals[0].text.starts_with("this would change memory of guest 100 (running)"));
    EXPECT_EQ(hardware.guests.at(0).settings, (Lines{"memory", "name"}));
    EXPECT_EQ(reasons(reverting(kWeb, "tags: a\n", "onboot: 1\n[PENDING]\nmemory: 48\n")), Lines{});
}

TEST_F(EffectsTest, AHandEditThatTheGuestHasNeverSeenNeedsNone) {
    run_guests_since(1000);
    EXPECT_EQ(reasons(reverting(kWeb, "memory: 32\n", "memory: 3\n", {.hand_edit_time = 1001})),
              Lines{});
    EXPECT_NE(reasons(reverting(kWeb, "memory: 32\n", "memory: 3\n", {.hand_edit_time = 999})),
              Lines{});
}

TEST_F(EffectsTest, AReportFromBeforeAMoveDoesNotShowThatAGuestIsStopped) {
    put(kWeb, "memory: 32\n");
    const Sequence then = last();
    apply(Rename{kWeb, "nodes/n2/qemu-server/100.conf"});
    facts.activity[100] = {GuestActivity::State::Stopped, 0, 1000};
    EXPECT_EQ(reasons(plan("", then, {.move_guests = true, .move_time = 1000})),
              Lines{"this would move guest 100 (possibly running)"});
    EXPECT_EQ(reasons(plan("", then, {.move_guests = true, .move_time = 990})), Lines{});
}

TEST_F(EffectsTest, ADeletedGuestComesBackOnItsLastNode) {
    const std::string moved = "nodes/n2/qemu-server/100.conf";
    put(kWeb, "memory: 32\n");
    put("firewall/100.fw", "[OPTIONS]\n");
    const Sequence then = last();
    apply(Delete{kWeb});
    apply(Delete{"firewall/100.fw"});
    EXPECT_EQ(plan(kWeb, then, {.traces = {{100, {.last_node = "n2"}}}}).guests.at(0).node, "n2");
    EXPECT_EQ(plan(kWeb, then, {.traces = {{100, {.last_node = "removed"}}}}).guests.at(0).node,
              "n1");
    facts.stray_guests = {{100, "n2"}};
    EXPECT_EQ(reasons(plan(kWeb, then, {.move_guests = true})),
              Lines{"this would put guest 100 on n1, although it runs on n2"});
    perform(plan(kWeb, then, {.traces = {{100, {.last_node = "n1"}}}}));
    EXPECT_EQ(text(moved), "memory: 32\n");
    EXPECT_EQ(text("firewall/100.fw"), "[OPTIONS]\n");
}

TEST_F(EffectsTest, AStrayGuestMovesOnlyToTheNodeWhereItRuns) {
    put(kWeb, "memory: 32\n");
    const Sequence then = last();
    apply(Rename{kWeb, "nodes/n2/qemu-server/100.conf"});
    const auto refusals = [&](const std::string& runs_on, GuestActivity activity) {
        facts.stray_guests = {{100, runs_on}};
        facts.activity[100] = activity;
        return reasons(plan("", then, {.move_guests = true, .move_time = 1000}));
    };
    EXPECT_EQ(refusals("n3", {GuestActivity::State::Stopped, 0, 1100}),
              Lines{"this would put guest 100 on n1, although it runs on n3"});
    EXPECT_EQ(refusals("n1", {GuestActivity::State::Running, 0, 995}), Lines{});
    EXPECT_EQ(refusals("n1", {GuestActivity::State::Running, 1002, 1005}),
              Lines{"this would move guest 100 (running)"});
}

TEST_F(EffectsTest, AResizeConcernsTheStorageAndADetachDoesNot) {
    const std::string disk = "scsi0: local:100/vm-100-disk-0.raw,size=1G\n";
    const auto change_to = [&](const std::string& line) {
        return reverting(kWeb, disk, line).guests.at(0);
    };
    const GuestChange resize = change_to("scsi0: local:100/vm-100-disk-0.raw,size=8G\n");
    EXPECT_EQ(resize.kind, GuestChange::Kind::Disks);
    EXPECT_TRUE(resize.needs_other_storage);
    EXPECT_FALSE(change_to("unused0: local:100/vm-100-disk-0.raw\n").needs_other_storage);
    EXPECT_TRUE(change_to("").needs_other_storage);
}

TEST_F(EffectsTest, NoOperationIsRevivedOrInterrupted) {
    perform(reverting(kWeb, "lock: backup\nmemory: 32\n", "memory: 1\n"));
    EXPECT_EQ(text(kWeb), "memory: 32\n");
    for (const char* midway : {"lock: create\n", "lock: backup\n\n[vzdump]\n"})
        EXPECT_EQ(left_by(reverting(kWeb, midway, "memory: 1\n")), Lines{kWeb});
    EXPECT_FALSE(reverting(kWeb, "memory: 1\n", "lock: backup\nmemory: 1\n").changes_content());
    EXPECT_EQ(reasons(reverting(kWeb, "name: a\n", "lock: backup\nname: b\n")),
              Lines{"this would change guest 100 (locked)"});
}

TEST_F(EffectsTest, AReusedVmidIsAnotherGuest) {
    EXPECT_EQ(reasons(reverting(kWeb, "meta: ctime=1\n", "meta: ctime=2\n")),
              Lines{"this would replace guest 100 with another guest that had its VMID"});
}

TEST_F(EffectsTest, StateIsNotRewoundAndNoVmidIsFreed) {
    for (const char* path : {"sdn/.lock", "sdn/.running-config", "sdn/pve-ipam-state.json"}) {
        const Plan planned = reverting(path, "old", "new");
        EXPECT_EQ(left_by(planned), Lines{path});
        EXPECT_FALSE(planned.changes_content());
    }
    perform(reverting("virtual-guest/used-guest-ids", "100-102\n200\n", "100\n103-110\n"));
    EXPECT_EQ(text("virtual-guest/used-guest-ids"), "100-110\n200\n");
}

TEST_F(EffectsTest, WhatHaWillDoIsNamed) {
    put(kWeb, "memory: 32\n");
    const char* const resources = "ha/resources.cfg";
    EXPECT_EQ(reverting(resources, "vm: 100\n", "").effects, Lines{"guest 100: HA starts it"});
    run_guests_since(1000);
    EXPECT_EQ(reasons(reverting(resources, "vm: 100\n\tstate stopped\n", "vm: 100\n")),
              Lines{"this would make HA shut down guest 100 (running)"});
    EXPECT_EQ(
        reverting("ha/rules.cfg", "node-affinity: a\n\tnodes n2\n\tresources vm:100\n", "").effects,
        Lines{"guest 100: its entry in ha/rules.cfg changes, so HA may migrate it"});
}

TEST_F(EffectsTest, AStorageStaysWithItsGuestsAndReturnsWithItsPassword) {
    const std::string storage = "cifs: nas\n\tserver s\n\tshare x\n\tcontent images\n";
    put(kWeb, "scsi0: nas:100/vm-100-disk-0.raw\n");
    for (const std::string& before :
         {std::string(), storage + "\tnodes n2\n", std::string("cifs: nas\n\tcontent backup\n")}) {
        EXPECT_EQ(reasons(reverting("storage.cfg", before, storage)),
                  Lines{"this would take storage nas from guest 100, which has volumes on it"});
    }
    put("priv/storage/nas.pw", "secret");
    const Sequence then = last();
    apply(Delete{"priv/storage/nas.pw"});
    put("storage.cfg", "");
    EXPECT_EQ(restore("storage.cfg", then).front(), "write priv/storage/nas.pw 6 bytes");
}

TEST_F(EffectsTest, NoStorageIsTakenFromAGuestThatComesBackWithIt) {
    put("storage.cfg", "dir: local\n\tpath /var/lib/vz\n\tcontent iso\n");
    put(kWeb, "unused0: local:100/vm-100-disk-0.raw\n");
    const Sequence then = last();
    apply(Delete{kWeb});
    apply(Delete{"storage.cfg"});
    EXPECT_EQ(reasons(plan("", then, {})), Lines{});
}

TEST_F(EffectsTest, AnUnattendedChangeKeepsAStorageThatHasDisks) {
    const std::string nas = "cifs: nas\n\tserver s\n\tshare x\n\tcontent images\n";
    const std::string other = "dir: other\n\tpath /a\n\n";
    put(kWeb, "scsi0: nas:100/vm-100-disk-0.raw\n");
    for (const std::string& before : {other, "cifs: nas\n\tcontent backup\n\n" + other}) {
        put("storage.cfg", before);
        const Sequence then = last();
        put("storage.cfg", nas + "\ndir: unused\n\tpath /b\n");
        put("priv/storage/nas.pw", before);
        const Plan rollback = plan("", then, {.credentials = true, .is_unattended = true});
        EXPECT_EQ(reasons(rollback), Lines{});
        EXPECT_EQ(rollback.effects,
                  Lines{"storage nas is not rolled back, because guest 100 has volumes on it"});
        perform(rollback);
        EXPECT_EQ(text("storage.cfg"), other + nas + "\n");
        EXPECT_EQ(text("priv/storage/nas.pw"), before);
    }
}

TEST_F(EffectsTest, AStorageWithAnAttachedIsoImageIsInUse) {
    put(kWeb, "ide2: isos:iso/a.iso,media=cdrom\n");
    const std::string isos = "dir: isos\n\tpath /a\n\tcontent iso\n";
    EXPECT_EQ(reverting("storage.cfg", "", isos).refusals.size(), 1U);
    EXPECT_EQ(reverting("storage.cfg", "", isos, {.is_unattended = true}).effects,
              Lines{"storage isos is not rolled back, because guest 100 has volumes on it"});
}

TEST_F(EffectsTest, AGuestDoesNotInheritFromAnEarlierOneWithItsVmid) {
    put(kWeb, "meta: ctime=1\n");
    put("firewall/100.fw", "policy_in: ACCEPT\n");
    put("user.cfg", "pool:test::100::\n");
    const Sequence then = last();
    put(kWeb, "meta: ctime=2\n");
    put("firewall/100.fw", "policy_in: DROP\n");
    put("user.cfg", "");
    for (const char* const path : {"firewall", "user.cfg"}) {
        EXPECT_EQ(plan(path, then).refusals.size(), 1U) << path;
        perform(plan(path, then, {.is_unattended = true}));
    }
    EXPECT_EQ(text("firewall/100.fw"), "policy_in: DROP\n");
    EXPECT_EQ(text("user.cfg"), "pool:test::::\n");
}

TEST_F(EffectsTest, AMergeRecordsTheHardwareThatAGuestGotInTheFork) {
    put(kWeb, "scsi0: local:100/a.raw\n");
    const auto fork_view = test::take(store->read());
    put(kWeb, "cores: 1\n");
    const auto cluster_view = test::take(store->read());
    const PathListing cluster = test::take(list_tree(*cluster_view));
    facts.node = "n1";
    const auto refusals = [&](std::uint32_t running_since) {
        run_guests_since(running_since);
        return merge_fork(cluster, test::take(list_tree(*fork_view)),
                          {{kWeb, fingerprint_of(entry_at(cluster, kWeb))}},
                          {.take = {}, .keep = {}, .displaced_at = 1000}, facts)
            .plan.refusals.size();
    };
    EXPECT_EQ(refusals(999), 0U);
    EXPECT_EQ(refusals(1001), 1U);
}

TEST_F(EffectsTest, AUserWhoseHashIsGoneIsNamed) {
    put("user.cfg", "user:kim@pve:1:0::::::\nuser:lee@pam:1:0::::::\n");
    put("priv/shadow.cfg", "kim:$5$a$b:\n");
    const Sequence then = last();
    put("user.cfg", "");
    const std::string named =
        "user kim@pve comes back without a password; set one with pveum passwd";
    EXPECT_EQ(std::ranges::count(plan("user.cfg", then).effects, named), 0);
    put("priv/shadow.cfg", "");
    EXPECT_EQ(std::ranges::count(plan("user.cfg", then).effects, named), 1);
}

TEST_F(EffectsTest, AGuestThatReturnsWithoutItsStorageIsNamed) {
    put("storage.cfg", "dir: x\n\tpath /x\n");
    put(kWeb, "scsi0: x:100/a.raw\nscsi1: x:100/b.raw\n");
    const Sequence then = last();
    apply(Delete{kWeb});
    EXPECT_EQ(plan(kWeb, then).effects, Lines{});
    put("storage.cfg", "");
    EXPECT_EQ(
        plan(kWeb, then).effects,
        Lines{"guest 100: it cannot start or migrate until storage.cfg defines its storage x"});
}

TEST_F(EffectsTest, AMergeThatTakesTheUsersNamesThoseWhoDiffer) {
    const auto users = [&](const std::string& content) {
        put("user.cfg", "user:both@pam:1:0::::::\n" + content);
        return test::take(store->read());
    };
    const auto fork_view = users("user:old@pam:1:0::::::\n");
    const auto cluster_view = users("user:new@pam:1:0::::::\n");
    const ForkMerge merge =
        merge_fork(test::take(list_tree(*cluster_view)), test::take(list_tree(*fork_view)),
                   {{"user.cfg", kUnknownAncestor}}, {.take = {"user.cfg"}, .keep = {}}, facts);
    EXPECT_EQ(merge.plan.effects,
              (Lines{"user.cfg: removes user new@pam", "user.cfg: adds user old@pam",
                     "login old@pam becomes valid"}));
    EXPECT_EQ(reasons(merge.plan),
              Lines{"this would enable logins that may have been revoked: old@pam"});
}

TEST_F(EffectsTest, ACertificateOutsideTheRestoredDirectoryIsWrittenBeforeItsKey) {
    const auto issue = [&](const std::string& content) {
        for (const char* path : {"priv/pve-root-ca.key", "pve-root-ca.pem"}) put(path, content);
    };
    issue("a");
    const Sequence then = last();
    issue("b");
    EXPECT_EQ(perform(plan("priv", then, {.credentials = true})).front(),
              "write pve-root-ca.pem 1 bytes");
}

TEST_F(EffectsTest, AGuestReturnsBehindItsFirewall) {
    put(kWeb, "memory: 32\n");
    put("firewall/100.fw", "rules");
    put("user.cfg", "pool:test::100::\n");
    const Sequence then = last();
    for (const char* path : {kWeb, "firewall/100.fw"}) apply(Delete{path});
    put("user.cfg", "pool:test::::\n");
    EXPECT_EQ(left_by(plan("firewall", then)), Lines{"firewall/100.fw"});
    const Plan guest = plan(kWeb, then);
    EXPECT_EQ(guest.effects.back(), "guest 100: its entries in user.cfg do not come back");
    EXPECT_EQ(perform(guest).front(), "write firewall/100.fw 5 bytes");
}

TEST_F(EffectsTest, ALaterGuestKeepsItsFirewall) {
    const Sequence then = last();
    put(kWeb, "memory: 32\n");
    put("firewall/100.fw", "rules");
    const Plan firewall = plan("firewall", then);
    ASSERT_EQ(left_by(firewall), Lines{"firewall/100.fw"});
    EXPECT_EQ(firewall.left[0].why, "guest 100 was created later");
}

TEST_F(EffectsTest, AUserNeverReturnsWithoutTheirSecondFactor) {
    put("user.cfg", "user:alice@pam:1:0:::::x:\nuser:bob@pam:1:0::::::\n");
    put("priv/tfa.cfg", R"({"users":{"alice@pam":{"totp":[{"id":"a"}]}}})");
    const Sequence then = last();
    put("user.cfg", "");
    put("priv/tfa.cfg", R"({"users":{}})");
    restore("user.cfg", then);
    EXPECT_EQ(text("user.cfg"), "user:alice@pam:0:0:::::x:\nuser:bob@pam:1:0::::::\n");
    EXPECT_TRUE(
        perform(plan("", then, {.credentials = true})).front().starts_with("write priv/tfa.cfg"));
    EXPECT_EQ(now(), at(then));
}

TEST_F(EffectsTest, AMemberKeepsItsDirectories) {
    const Sequence then = last();
    put("corosync.conf", "nodelist {\n  node {\n    name: n3\n  }\n}\n");
    for (const char* path : {"nodes/n3", "nodes/n3/lxc", "nodes/gone", "nodes/gone/lxc"})
        apply(MakeDirectory{path});
    EXPECT_EQ(restore("nodes", then), (Lines{"delete nodes/gone/lxc", "delete nodes/gone"}));
}

}  // namespace
}  // namespace cfsgate::store
