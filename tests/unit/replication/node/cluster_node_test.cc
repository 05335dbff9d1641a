// SPDX-License-Identifier: Apache-2.0
#include "replication/node/cluster_node.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/ostream_sink.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"

namespace cfsgate::replication {
namespace {

using Events = std::deque<std::function<void()>>;

/// What the group does: the node is its only member.
struct Wire {
    Events arrived;
    decltype(GroupEvents::on_view) on_view;
    bool blocked = false;  ///< takes no message now
    bool cut = false;      ///< corosync is not there
    bool syncing = false;  ///< delivers nothing now
    /// A leave has overtaken a queued join, so the process is a member without a connection.
    bool has_stale_member = false;
};

class LoneGroup final : public GroupConnection {
public:
    LoneGroup(Wire& wire, GroupEvents events) : wire_(wire), events_(std::move(events)) {
        wire_.on_view = events_.on_view;
    }
    ~LoneGroup() override {
        if (is_join_queued_ && !wire_.cut) wire_.has_stale_member = true;
        wire_.arrived.clear();
    }

    int descriptor() const override { return -1; }
    Member self() const override { return {NodeId(1), 7}; }
    Status join() override {
        if (wire_.has_stale_member) return fail(Errno::TryAgain);
        is_join_queued_ = true;
        wire_.arrived.emplace_back([this] {
            is_join_queued_ = false;
            events_.on_view({self()}, true, {});
        });
        return {};
    }
    Status dispatch_one() override {
        if (wire_.cut) return fail(Errno::InputOutput);
        if (wire_.syncing || wire_.arrived.empty()) return fail(Errno::TryAgain);
        const auto next = std::move(wire_.arrived.front());
        wire_.arrived.pop_front();
        next();
        return {};
    }
    Status multicast(std::string_view bytes) override {
        if (wire_.blocked) return fail(Errno::TryAgain);
        wire_.arrived.emplace_back(
            [this, text = std::string(bytes)] { events_.on_message(self(), text); });
        return {};
    }

private:
    Wire& wire_;
    const GroupEvents events_;
    bool is_join_queued_ = false;
};

/// Node 1 of three. Time passes when the test says so, and nothing is applied.
class ClusterNodeTest : public ::testing::Test, private NodePorts {
protected:
    void start(Ack ack = Ack::Delivery) {
        ClusterOptions options;
        options.values = &values;
        options.ack = ack;
        options.clock = [] { return 1700000000U; };
        NodePorts& ports = *this;
        const auto sink = std::make_shared<spdlog::sinks::ostream_sink_mt>(logged);
        node.emplace(*store, options, ports,
                     std::make_shared<Log>(std::make_shared<spdlog::logger>("test", sink)));
        ClusterConfig config;
        for (const std::uint32_t id : {1U, 2U, 3U}) config.nodes.push_back({NodeId(id), 1, "", {}});
        node->on_config(std::move(config));
        node->on_quorum(true, {NodeId(1)});
        tick();
        // Even the only member begins an epoch with a state sync.
        const SyncRound round = std::get<ReadState>(node->take_works().at(0)).round;
        node->on_applier_answer(StateRead{round, test::take(store->encoded_index()), Claim()});
        settle();
    }
    /// A second later.
    void tick() {
        time += std::chrono::seconds(1);
        node->tick();
        settle();
    }
    /// Until nothing is on its way any more.
    void settle() {
        do {
            for (const auto& letter : std::exchange(letters, {})) letter();
            node->flush();
            node->configuration().dispatch(100);
            node->values().link().dispatch(100);
        } while (!letters.empty() || (!wire.syncing && !wire.arrived.empty()) ||
                 !values_wire.arrived.empty());
    }
    void create(const std::string& path) {
        node->send_raw(Operation(CreateFile{path}), [this](const Result<Outcome>& outcome) {
            answer = outcome ? std::nullopt : std::optional(outcome.error().code);
        });
    }
    void submit(Operation operation) {
        settle();  // after its first sync, the node needs a turn to notice that it can send
        Submission submission;
        submission.operation = std::move(operation);
        submission.need = Need::Agreed;
        node->submit(std::move(submission),
                     [this](const Result<Outcome>& outcome) { outcomes.push_back(outcome); });
        settle();
    }
    /// Answers the ordered changes as the applier would, without applying them.
    void answer_ordered(const Result<Outcome>& result) {
        for (Work& work : node->take_works()) {
            auto* const change = std::get_if<OrderedChange>(&work);
            if (change != nullptr && change->own) change->own->done(result);
        }
        settle();
    }
    static Outcome applied() {
        Outcome outcome;
        outcome.sequence = Sequence(1);
        return outcome;
    }
    static std::size_t changes_in(const std::vector<Work>& works) {
        return static_cast<std::size_t>(std::count_if(
            works.begin(), works.end(),
            [](const Work& work) { return std::holds_alternative<OrderedChange>(work); }));
    }

    // NodePorts
    SteadyTime now() const override { return time; }
    void post(std::function<void()> letter) override { letters.push_back(std::move(letter)); }
    Result<std::unique_ptr<GroupConnection>> connect(GroupKind kind, GroupEvents events) override {
        Wire& to = kind == GroupKind::Values ? values_wire : wire;
        if (to.cut) return fail(Errno::InputOutput);
        return std::make_unique<LoneGroup>(to, std::move(events));
    }
    void take_quorum_notices() override {}
    std::optional<Votes> votes() override { return known_votes; }
    void restart_applier(std::vector<Work> works) override {
        handed_over += changes_in(works);
        post([this] { node->on_applier_ready({}); });
    }

    const test::StoreDirectory directory;
    const std::unique_ptr<store::Store> store = directory.open();
    Values values{"n1", "", [] { return 1700000000U; }};
    SteadyTime time{std::chrono::hours(1)};
    Events letters;
    Wire wire;
    Wire values_wire;
    std::optional<Votes> known_votes;
    std::optional<Errno> answer;
    std::vector<Result<Outcome>> outcomes;
    std::size_t handed_over = 0;
    std::ostringstream logged;
    std::optional<ClusterNode> node;
};

TEST_F(ClusterNodeTest, WhatWasNotSentBeforeQuorumWentIsNeverSent) {
    start();
    wire.blocked = true;
    create("unsent");
    settle();
    ASSERT_TRUE(node->configuration().blocked());
    node->on_quorum(false, {NodeId(1)});
    EXPECT_EQ(answer, Errno::NoAccess);
    EXPECT_FALSE(node->configuration().blocked());

    wire.blocked = false;
    node->on_quorum(true, {NodeId(1)});
    settle();
    EXPECT_EQ(changes_in(node->take_works()), 0U);
    create("later");
    settle();
    EXPECT_EQ(changes_in(node->take_works()), 1U);
}

TEST_F(ClusterNodeTest, ALockIsGrantedWhenItsMarkerIsBack) {
    start();
    submit(MakeDirectory{"priv/lock/file-storage_cfg"});
    answer_ordered(applied());
    ASSERT_TRUE(outcomes.empty());
    answer_ordered(fail(Errno::NotFound));
    ASSERT_EQ(outcomes.size(), 1U);
    EXPECT_TRUE(outcomes[0]);
}

TEST_F(ClusterNodeTest, ALockIsNotGrantedIfQuorumIsLostBeforeItsMarker) {
    start();
    submit(MakeDirectory{"priv/lock/file-storage_cfg"});
    wire.blocked = true;
    answer_ordered(applied());
    node->on_quorum(false, {NodeId(1)});
    settle();
    ASSERT_EQ(outcomes.size(), 1U);
    ASSERT_FALSE(outcomes[0]);
    EXPECT_EQ(outcomes[0].error().code, Errno::TimedOut);
}

TEST_F(ClusterNodeTest, ARefusalARenewalAndAReleaseOfALockNeedNoMarker) {
    start();
    submit(MakeDirectory{"priv/lock/held"});
    answer_ordered(fail(Errno::Exists));
    submit(SetMtime{"priv/lock/own", 1700000000});
    submit(Delete{"priv/lock/own"});
    answer_ordered(applied());
    EXPECT_EQ(outcomes.size(), 3U);
    EXPECT_EQ(changes_in(node->take_works()), 0U);
}

TEST_F(ClusterNodeTest, WorkFromBeforeALeaveReachesTheApplierBeforeItsRestart) {
    start();
    create("ordered");
    settle();
    node->begin_anew("a test");
    tick();
    EXPECT_EQ(handed_over, 1U);
    EXPECT_EQ(changes_in(node->take_works()), 0U);
}

/// Programs that read `.members` would take all nodes for dead, this one too, whenever corosync is restarted.
TEST_F(ClusterNodeTest, WithoutCorosyncTheLastViewIsKeptForMembers) {
    start();
    const auto nodes = [this] { return node->describe().nodes; };
    EXPECT_TRUE(nodes()[0].online);
    EXPECT_TRUE(nodes()[0].in_last_view);
    EXPECT_FALSE(nodes()[1].in_last_view);
    values_wire.cut = true;
    node->on_corosync_lost();
    tick();
    EXPECT_FALSE(nodes()[0].online);
    EXPECT_TRUE(nodes()[0].in_last_view);
    EXPECT_FALSE(nodes()[1].in_last_view);
    EXPECT_TRUE(nodes()[0].offline_since);
}

TEST_F(ClusterNodeTest, RejoinsIfCorosyncReturnsDuringARingsSync) {
    start();
    wire.cut = true;
    tick();
    wire.cut = false;
    wire.syncing = true;
    for (int second = 0; second < 3; ++second) tick();
    wire.syncing = false;
    for (int second = 0; second < 3; ++second) tick();
    EXPECT_FALSE(wire.has_stale_member);
    EXPECT_EQ(node->configuration().members(), std::vector{NodeId(1)});
    EXPECT_TRUE(node->configuration().joined());
}

TEST_F(ClusterNodeTest, RejoinsAfterItLeftBeforeItsJoinWasDelivered) {
    start();
    wire.syncing = true;
    node->begin_anew("a test");
    for (int second = 0; second < 3; ++second) tick();
    ASSERT_TRUE(node->configuration().joined());
    node->begin_anew("a test");
    for (int second = 0; second < 10; ++second) tick();
    wire.syncing = false;
    for (int second = 0; second < 10; ++second) tick();
    EXPECT_FALSE(wire.has_stale_member);
    EXPECT_TRUE(node->configuration().joined());
}

/// The votes change, and the ring does not: corosync says nothing by itself.
TEST_F(ClusterNodeTest, NewVotesCountWithoutANoticeWhereTheDaemonsVotesDo) {
    known_votes = Votes{3, 1, 2, {}, {}};
    start(Ack::Rotation);
    EXPECT_FALSE(node->quorate());
    known_votes->needed = 1;
    for (int second = 0; second < 11; ++second) tick();
    EXPECT_TRUE(node->quorate());
    known_votes->needed = 2;
    for (int second = 0; second < 11; ++second) tick();
    EXPECT_FALSE(node->quorate());
}

TEST_F(ClusterNodeTest, LogsAMemberWhoseViewArrivesBeforeItsRing) {
    start();
    tick();  // the group learns the ring of one node
    const Member self{NodeId(1), 7};
    wire.on_view({self, {NodeId(2), 8}}, true, {});
    node->on_quorum(true, {NodeId(1), NodeId(2)});
    EXPECT_NE(logged.str().find("node 2 () joined"), std::string::npos) << logged.str();
    wire.on_view({self}, false, {});
    EXPECT_NE(logged.str().find("node 2 () left"), std::string::npos) << logged.str();
}

/// With lms, the QDevice has one vote less than there are nodes.
TEST(QuorumBasis, CountsTheQDeviceOnlyWhileItVotes) {
    Quorum quorum(Ack::Auto);
    quorum.set_nodes({{NodeId(1), 1, "", {}}, {NodeId(2), 1, "", {}}, {NodeId(3), 1, "", {}}});
    EXPECT_EQ(quorum.basis(), Basis::None);
    quorum.set_ring(true, {NodeId(1)});
    quorum.set_votes(Votes{5, 3, 3, "Qdevice", QDeviceFlags{true, true}, false, 2});
    EXPECT_EQ(quorum.basis(), Basis::Quorum);
    quorum.set_ring(true, {NodeId(1), NodeId(2)});
    quorum.set_votes(Votes{3, 2, 2, "Qdevice", QDeviceFlags{true, false}, false, 2});
    EXPECT_EQ(quorum.basis(), Basis::Forced);
}

}  // namespace
}  // namespace cfsgate::replication
