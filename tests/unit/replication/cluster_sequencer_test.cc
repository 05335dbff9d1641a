// SPDX-License-Identifier: Apache-2.0
// The sequencer of a cluster as it runs in the daemon, with its threads and a real store. Only
// corosync is played, and the other members are machines that this test drives.
#include "replication/cluster_sequencer.h"

#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <iterator>
#include <thread>

#include <gtest/gtest.h>

#include "replication/values/values.h"
#include "tests/support/fake_corosync.h"
#include "tests/unit/replication/core/store_node.h"

namespace cfsgate::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::FakeMember;
using test::FakeRequest;

constexpr const char* kTreeGroup = "pve_dcdb_v1";
constexpr std::uint32_t kTime = 1700000000;
constexpr const char* kNonsense = "short";  // whoever receives it leaves

/// The answer to one call.
class Answer {
public:
    Completion taker() {
        return [this](const Result<Outcome>& result) {
            result_ = result;
            there_ = true;
        };
    }
    bool there() const { return there_; }
    bool ok() const { return there_ && result_.has_value(); }
    Errno error() const { return result_.error().code; }

private:
    Result<Outcome> result_ = fail(Errno::InputOutput);
    std::atomic<bool> there_{false};
};

/// Node 2 runs the sequencer.
class ClusterSequencerTest : public testing::Test {
protected:
    ~ClusterSequencerTest() override {
        disk_is_back = true;
        if (sequencer) sequencer->stop();
    }

    void start() {
        store = directory.open();
        corosync.tell_quorum(true, {1, 2, 3});
        options.clock = [] { return kTime; };
        options.values = &values;
        sequencer = make_cluster_sequencer(*store, directory.options, options, null_logger());
        sequencer->start();
    }
    /// Joined, and able to change the tree.
    void start_in_service() {
        start();
        run_until([this] { return change("in-service").ok(); }, "changes are taken");
    }
    StoreNode& add_member(std::uint32_t number) {
        members.push_back(std::make_unique<StoreNode>(Member{NodeId(number), number * 1001}));
        members.back()->set_time(kTime);
        return *members.back();
    }
    void join(StoreNode& member) {
        in_group.insert(member.self());
        tell_view(true);
    }

    /// Puts what is said into one order, and delivers it, until the condition holds.
    void run_until(const std::function<bool()>& condition, const char* what) {
        const auto end = std::chrono::steady_clock::now() + seconds(60);
        while (!condition()) {
            if (std::chrono::steady_clock::now() > end) throw std::runtime_error(what);
            if (!deliver_something()) std::this_thread::sleep_for(milliseconds(1));
        }
    }
    bool deliver_something() {
        if (const auto request = corosync.take_request()) {
            carry_out(*request);
            return true;
        }
        for (const auto& member : members) {
            if (member->outbox.empty()) continue;
            const std::string bytes = std::move(member->outbox.front());
            member->outbox.pop_front();
            order(member->self(), bytes);
            return true;
        }
        return false;
    }
    void carry_out(const FakeRequest& request) {
        if (request.group != kTreeGroup) return carry_out_alone(request);
        switch (request.kind) {
            case FakeRequest::Kind::Join:
                ++joins;
                in_group.insert(self);
                return tell_view(true);
            case FakeRequest::Kind::Leave: in_group.erase(self); return tell_view(false);
            case FakeRequest::Kind::Message:
                if (!messages_lost) order(self, request.bytes);
                return;
        }
    }
    /// Nobody else is in the other group.
    void carry_out_alone(const FakeRequest& request) {
        const FakeMember from = corosync.self();
        if (request.kind == FakeRequest::Kind::Join) {
            corosync.tell_view(request.group, {from}, true);
        } else if (request.kind == FakeRequest::Kind::Message) {
            corosync.deliver(request.group, from, request.bytes);
        }
    }
    void order(const Member& from, const std::string& bytes) {
        corosync.deliver(kTreeGroup, {from.node.value(), from.pid}, bytes);
        for (const auto& member : members) {
            if (in_group.contains(member->self())) member->step(Delivered{from, bytes});
        }
    }
    void tell_view(bool joined) {
        const std::vector<Member> all(in_group.begin(), in_group.end());
        std::vector<FakeMember> view;
        for (const Member& member : all) view.emplace_back(member.node.value(), member.pid);
        corosync.tell_view(kTreeGroup, view, joined);
        for (const auto& member : members) {
            if (in_group.contains(member->self())) member->step(ViewChanged{all, joined});
        }
    }

    void submit(Operation operation, Answer& answer) const {
        Submission submission;
        submission.operation = std::move(operation);
        submission.need = Need::Applied;
        sequencer->submit(std::move(submission), answer.taker());
    }
    /// Creates a file, and waits for the answer.
    Answer& change(const std::string& path) {
        answers.push_back(std::make_unique<Answer>());
        Answer& answer = *answers.back();
        submit(CreateFile{path}, answer);
        run_until([&] { return answer.there(); }, "a change is answered");
        return answer;
    }
    GroupStatus group() const { return sequencer->cluster_status().configuration; }

    test::FakeCorosync corosync{2};
    const Member self{NodeId(2), corosync.self().second};
    test::StoreDirectory directory;
    Values values{"node2", "", [] { return kTime; }};
    ClusterOptions options;
    std::unique_ptr<store::Store> store;
    std::vector<std::unique_ptr<StoreNode>> members;
    std::set<Member> in_group;
    std::vector<std::unique_ptr<Answer>> answers;
    int joins = 0;
    bool messages_lost = false;
    std::atomic<bool> disk_is_back{false};
    std::unique_ptr<ClusterSequencer> sequencer;  // its threads end first
};

TEST_F(ClusterSequencerTest, ChangesAreOrderedByTheGroup) {
    start_in_service();
    StoreNode& other = add_member(1);
    join(other);
    EXPECT_TRUE(change("both").ok());
    EXPECT_TRUE(test::exists_in(other.store(), "both"));
    EXPECT_TRUE(test::exists_in(other.store(), "in-service"));
}

/// The thread of a caller sleeps between looking at the tree and handing over; when it wakes up, this
/// node has taken over another member's tree, in which the file has another name.
TEST_F(ClusterSequencerTest, WhatWasPreparedForAnOlderTreeIsPreparedAnew) {
    start_in_service();
    ASSERT_TRUE(change("old-name").ok());
    const InodeNumber file = test::inode_of(*store, "old-name").number;

    std::atomic<bool> sleeps{false};
    std::atomic<bool> wake{false};
    Answer answer;
    Submission write;
    write.operation = WriteFile{"old-name", "text", 0, false};
    write.need = Need::Applied;
    write.entry = file;
    write.check = [&](const store::ReadView&, const Operation&) -> Status {
        sleeps = true;
        while (!wake) std::this_thread::sleep_for(milliseconds(1));
        return {};
    };
    std::thread caller([&] { sequencer->submit(std::move(write), answer.taker()); });
    run_until([&] { return sleeps.load(); }, "the caller has looked at the tree");

    StoreNode& other = add_member(1);
    other.put(CreateFile{"in-service"}, {NodeId(2), kTime});
    other.put(CreateFile{"old-name"}, {NodeId(2), kTime});
    other.put(Rename{"old-name", "new-name"}, {NodeId(1), kTime + 1});
    other.claim.lineage = lineage_of_unknown_state(1, Version(other.version()));
    join(other);
    run_until([this] { return test::exists_in(*store, "new-name"); }, "the tree is taken over");
    run_until([this] { return change("after").ok(); }, "changes are taken again");

    wake = true;
    run_until([&] { return answer.there(); }, "the change is answered");
    caller.join();
    // After a state transfer, the same inode number can belong to an unrelated file.
    EXPECT_EQ(answer.error(), Errno::StaleHandle);
    EXPECT_FALSE(test::exists_in(*store, "old-name"));
    EXPECT_EQ(test::content_of(*store, "new-name"), "");
    EXPECT_EQ(test::content_of(other.store(), "new-name"), "");
}

TEST_F(ClusterSequencerTest, ANodeThatHasLeftIsBackBeforeAChangeIsGivenUp) {
    start_in_service();
    order(self, kNonsense);
    run_until([this] { return group().leaves == 1; }, "it has left");
    EXPECT_TRUE(change("meanwhile").ok());
    EXPECT_EQ(joins, 2);
}

TEST_F(ClusterSequencerTest, OutsideTheGroupAChangeWaitsOnlySoLong) {
    options.await_return = milliseconds(200);
    start_in_service();
    corosync.refuse_to_join(true);
    order(self, kNonsense);
    run_until([this] { return group().leaves == 1; }, "it has left");
    EXPECT_EQ(change("given up").error(), Errno::Busy);
    corosync.refuse_to_join(false);
    run_until([this] { return joins == 2; }, "it is back");
    EXPECT_TRUE(change("again").ok());
}

TEST_F(ClusterSequencerTest, ANodeThatCannotComeBackRefusesAtOnce) {
    options.await_return = seconds(100);
    start_in_service();
    const SyncMessage newer{1, kTime, {}, {}};
    order({NodeId(1), 1}, encode_message(newer, 2));
    run_until([this] { return group().leaves == 1; }, "it has left");
    EXPECT_EQ(change("refused").error(), Errno::Busy);
}

/// EBUSY promises that nothing has happened; whatever was sent may have.
TEST_F(ClusterSequencerTest, OnlyWhatWasSentMayHaveHappened) {
    start_in_service();
    Answer sent;
    messages_lost = true;
    submit(CreateFile{"sent"}, sent);
    run_until([this] { return sequencer->cluster_status().in_flight == 1; }, "it is on its way");
    corosync.refuse_messages(true);
    Answer unsent;
    submit(CreateFile{"unsent"}, unsent);
    run_until([this] { return group().unsent == 1; }, "corosync does not take the second one");
    order(self, kNonsense);
    run_until([&] { return sent.there() && unsent.there(); }, "both are answered");
    EXPECT_EQ(sent.error(), Errno::TimedOut);
    EXPECT_EQ(unsent.error(), Errno::Busy);
}

TEST_F(ClusterSequencerTest, AChangeThatComesWhileThereIsNoQuorumMayHaveHappenedElsewhere) {
    start_in_service();
    Answer answer;
    messages_lost = true;
    submit(CreateFile{"late"}, answer);
    std::string bytes;
    run_until(
        [&] {
            const auto request = corosync.take_request();
            if (request && request->group == kTreeGroup) bytes = request->bytes;
            return !bytes.empty();
        },
        "it is sent");
    corosync.tell_quorum(false, {2});
    order(self, bytes);
    run_until([&] { return answer.there(); }, "it is answered");
    EXPECT_EQ(answer.error(), Errno::TimedOut);
}

/// Its tree is the newest, but a page of it has changed by itself. Nobody could take it over.
TEST_F(ClusterSequencerTest, ADamagedTreeCostsItsNodeTheMembershipAndNobodyElse) {
    start_in_service();
    const std::string secret = "these bytes are in one place of the file";
    Answer written;
    submit(WriteFile{"in-service", secret, 0, false}, written);
    run_until([&] { return written.there(); }, "a file has content");
    ASSERT_TRUE(store->encoded_index());
    run_until(
        [this] {
            const store::JournalStatus journal = store->journal_status();
            return journal.in_tree == journal.appended;
        },
        "tree.mdb has it");

    std::fstream file(directory.file("tree.mdb"), std::ios::binary | std::ios::in | std::ios::out);
    std::string bytes(std::istreambuf_iterator<char>(file), {});
    for (std::size_t at = bytes.find(secret); at != std::string::npos;
         at = bytes.find(secret, at + 1)) {
        file.seekp(static_cast<std::streamoff>(at));
        file << 'T';
    }
    file.close();

    StoreNode& other = add_member(1);
    join(other);
    run_until([this] { return group().leaves > 0; }, "the damaged one has left");
    EXPECT_NE(group().last_leave.value().find("corrupt"), std::string::npos) << *group().last_leave;
    run_until([&] { return other.machine.is_synced(); }, "the other one goes on");
    run_until([&] { return group().state == GroupState::InSync && group().members.size() == 2; },
              "the damaged one is mended, and back");
    EXPECT_EQ(test::content_of(*store, "in-service"), secret);
    EXPECT_EQ(group().leaves, 1U);
    EXPECT_TRUE(other.reasons_to_leave.empty());
}

TEST_F(ClusterSequencerTest, ANodeThatIsTooFarBehindLeavesAndCatchesUp) {
    options.apply_bytes_max = 1UL << 20;
    start_in_service();
    StoreNode& other = add_member(1);
    join(other);
    ASSERT_TRUE(change("both").ok());
    run_until([&] { return other.machine.can_send(); }, "both are synced");

    std::atomic<bool> stalls{false};
    Submission last;
    last.operation = CreateFile{"last"};
    last.need = Need::Applied;
    sequencer->submit(std::move(last), [&](const Result<Outcome>&) {
        stalls = true;
        while (!disk_is_back) std::this_thread::sleep_for(milliseconds(1));
    });
    run_until([&] { return stalls.load(); }, "the applier stalls");
    const std::string text(100'000, 'x');
    for (int i = 0; i < 20; ++i) other.step(Submit{Operation(WriteFile{"both", text, 0, false})});
    run_until([this] { return group().leaves == 1; }, "it has left");
    EXPECT_NE(group().last_leave.value().find("too far behind"), std::string::npos)
        << *group().last_leave;
    EXPECT_EQ(change("refused").error(), Errno::Busy);

    disk_is_back = true;
    run_until([this] { return change("after").ok(); }, "it is back");
    EXPECT_EQ(test::content_of(*store, "both"), text);
    EXPECT_TRUE(test::exists_in(other.store(), "after"));
}

/// Corosync tells of changes, and not that a key can be read again.
TEST_F(ClusterSequencerTest, ANodeListThatCannotBeReadIsReadAgain) {
    std::map<std::string, test::FakeCorosync::Value> keys{
        {"totem.cluster_name", "lab"},
        {"nodelist.node.0.nodeid", 2U},
        {"nodelist.node.0.name", "node2"},
        {"nodelist.node.0.ring0_addr", "10.0.0.2"}};
    const auto good = keys;
    keys["nodelist.node.0.name"] = test::FakeCorosync::Unreadable::Busy;
    corosync.set_keys(keys);
    start_in_service();
    EXPECT_TRUE(sequencer->cluster_status().nodes.empty());
    corosync.set_keys(good, false);
    run_until([this] { return sequencer->cluster_status().nodes.size() == 1; }, "it is read");
    EXPECT_EQ(sequencer->cluster_status().nodes.front().name, "node2");
}

TEST_F(ClusterSequencerTest, AGhostIsNamedAndThenLeftOut) {
    start_in_service();
    corosync.tell_quorum(true, {2, 3});
    in_group.insert({NodeId(1), 77});
    tell_view(true);
    run_until([this] { return group().waits_for.has_value(); }, "the status says who is missing");
    EXPECT_EQ(group().waits_for.value().find("node 1 (not in the corosync membership), for "), 0U);
    EXPECT_TRUE(change("without it").ok());
    run_until([this] { return !group().waits_for; }, "nobody is missing any more");
}

}  // namespace
}  // namespace cfsgate::replication
