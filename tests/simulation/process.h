// SPDX-License-Identifier: Apache-2.0
// The daemon of one node: the real ClusterNode, Applier and store. Only what is around them is the
// simulation's: a queue wherever the daemon has a thread or a descriptor, so that the scheduler can let each
// of them lag.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "replication/apply/applier.h"
#include "replication/lineage/lineage_keeper.h"
#include "replication/node/cluster_node.h"
#include "tests/simulation/history.h"

namespace cfsgate::simulation {

/// A history has at most so many, unless more are asked for.
inline constexpr std::size_t kNodesMostly = 7;

/// Thrown where the process is killed: whenever it does something that others can see.
struct Killed {};

/// A caller's change. Number 0: nobody waits.
struct Call {
    std::uint64_t number = 0;
    replication::Submission submission;
    std::optional<replication::GroupOperation> raw;
};

/// What corosync tells of a ring, by another way than its messages.
struct QuorumNotice {
    bool quorate = false;
    std::vector<NodeId> ring;
    replication::Votes votes = {};
};

/// Of the files that no caller changes after creating them.
struct Takeover {
    std::set<std::string> lost;
    std::set<std::string> reported;  ///< all paths of the fork
    std::string fork = {};           ///< its ID and time
    bool has_no_ancestor = false;    ///< so every difference is reported
    bool was_only_behind = false;
    bool may_lack_epoch = false;  ///< a process may have died before it had recorded one
    bool has_given_up = false;
};

/// What a process needs of the simulation.
class World {
public:
    virtual ~World() = default;
    virtual std::uint32_t clock(std::size_t node) const = 0;
    /// Never the same twice: the times of stamps.
    virtual std::uint32_t next_time(std::size_t node) = 0;
    virtual void trace(std::size_t node, const std::string& what) = 0;
    virtual void answered(std::uint64_t call, const Result<replication::Outcome>& result) = 0;
    /// The change of this call is in the tree of its own node.
    virtual void applied(std::uint64_t call, const Step* step) = 0;
    /// A node has performed a change that it had performed before.
    virtual void repeated(std::size_t node, const Key& change) = 0;
    /// A verification found that this node's tree is another one.
    virtual void unequal(std::size_t node) = 0;
    /// This node may acknowledge its present calls without a majority.
    virtual void weakened(std::size_t node) = 0;
    virtual void took_over(std::size_t node, const Takeover& takeover) = 0;
    /// What the daemons in this node's ring have stored. For sabotage.
    virtual std::vector<replication::LineageRecord> records_in_ring(std::size_t node) const = 0;
};

class Process final : private replication::NodePorts {
public:
    struct Setup {
        std::size_t node = 0;
        Member self;
        replication::Conduct conduct = replication::Conduct::Ranked;
        store::StoreOptions store;
        replication::Ack ack = replication::Ack::Auto;
        bool has_pauses = true;  ///< seconds pass between some of its steps
        std::size_t nodes = 0;   ///< in the cluster, with a vote each
        replication::ClusterConfig config;
        std::uint64_t uptime_ms = 0;
        std::optional<replication::KeptActivity> activity;  ///< from the previous process
        Sabotage sabotage = Sabotage::None;                 ///< of this node
        /// The trees that the store had, by the journal's sequence. Borrowed; empty: a new store.
        std::map<std::uint64_t, const Step*>* trees = nullptr;
        std::uint64_t durable = 0;  ///< what was surely kept of them
        /// With slow disks: the lineage writes of all processes that the applier has not waited for,
        /// and that have not happened. Borrowed.
        std::size_t* overtaken_writes = nullptr;
    };
    /// Opens the store, and throws Broken if it holds less than it must.
    Process(Setup setup, World& world, test::Prng& prng, History& history,
            GroupService& configuration, GroupService* values);
    ~Process() override;

    // --- What the scheduler may let it do ---

    enum class Action : std::uint8_t {
        Inbox,
        ValuesInbox,
        Quorum,
        Letter,
        Work,
        SendHeld,
        Send,
        ValuesSend,
        Tick,
        Flush,
    };
    static constexpr std::size_t kActions = 10;
    bool can(Action action) const;
    /// Throws Broken, Killed.
    void perform(Action action);

    void submit(Call call);
    void put_quorum(QuorumNotice notice) { quorum_inbox_.push_back(std::move(notice)); }
    void verify();
    replication::Values& values() { return values_; }
    /// What is held now has waited for too long.
    void pass_deadline();
    void corosync_gone();
    void fail_next_apply(int recoveries_to_fail) {
        fail_next_ = true;
        recoveries_to_fail_ = recoveries_to_fail;
    }
    void end_faults() {
        fail_next_ = false;
        recoveries_to_fail_ = 0;
        try_again_ = false;
        effects_to_live_ = 0;
    }
    /// As `--local` does, before this process has joined. It has to end afterwards.
    void create_locally(const std::vector<std::string>& paths);
    /// As `cfsgate merge --rejoin`.
    void give_up_state();
    /// As a clean stop does. The process has to end afterwards.
    void close_lineage();
    /// corosync has reloaded its configuration.
    void reload(replication::ClusterConfig config, QuorumNotice notice);
    void pass_time(std::uint64_t milliseconds);
    /// If it is out of the group; without its backoff.
    void retry_joining();
    /// Killed at one of the next effects.
    void kill_after(std::size_t effects) { effects_to_live_ = effects; }

    // --- What the checks look at ---

    const Setup& setup() const { return setup_; }
    const store::Store& store() const { return *store_; }
    bool is_synced() const { return is_synced(node_.configuration()); }
    bool has_synced_values() const {
        return values_service_ == nullptr || is_synced(node_.values().link());
    }
    bool is_quiet() const;
    bool acknowledges_weakly();
    bool shows_quorum() const { return node_.shown_quorum().is_shown(); }
    bool awaits_daemons() const {
        return node_.quorate() && !node_.shown_quorum().awaited_daemons().empty();
    }
    bool has(const std::string& path) const {
        return must(store_->read())->resolve(path).has_value();
    }
    std::uint64_t uptime_ms() const { return now_ms_; }
    std::optional<replication::KeptActivity> activity_to_keep() {
        return node_.activity().to_keep(now());
    }
    /// The files that no caller changes after creating them.
    std::set<std::string> creations() const;
    bool nothing_to_apply() const {
        return works_.empty() && !restart_asked_ && !applier_.is_broken();
    }
    Position at() const { return at_; }
    const Step* tree() const { return tree_; }
    std::string describe() const;

private:
    class Connection;
    class Tree;
    /// What the checks must know of an ordered change.
    struct Mark {
        Key key;
        std::optional<std::uint64_t> call;
        bool in_quorate_ring = false;
        std::optional<Round> round;  ///< the state sync after which it was ordered
    };
    struct Change {
        replication::OrderedChange ordered;
        Mark mark;
    };
    /// This node's state before a takeover.
    struct Replaced {
        std::string index;
        std::string cluster_id;
        std::set<std::string> creations;
        bool shares_an_epoch = false;  ///< with the winner
        bool has_guests = false;
    };

    // NodePorts
    replication::SteadyTime now() const override {
        return replication::SteadyTime(std::chrono::milliseconds(now_ms_));
    }
    void post(std::function<void()> letter) override { letters_.push_back(std::move(letter)); }
    Result<std::unique_ptr<replication::GroupConnection>> connect(
        GroupKind kind, replication::GroupEvents events) override;
    void take_quorum_notices() override;
    std::optional<replication::Votes> votes() override { return votes_; }
    /// Whatever waits is dropped, so these need no marks.
    void restart_applier(std::vector<replication::Work> works) override {
        std::move(works.begin(), works.end(), std::back_inserter(works_));
        restart_asked_ = true;
    }

    // The loop of the thread "cluster"
    static bool is_synced(const replication::GroupLink& link) {
        return link.joined() && link.machine()->is_synced();
    }
    static bool has_arrived(const Connection* connection);
    bool waits_for_time(const replication::GroupLink& link) const;
    replication::ClusterOptions node_options();
    void take_quorum();
    void tick(std::uint64_t milliseconds);
    void take_in();
    void take_in(replication::OrderedChange ordered, std::vector<Change>& changes);
    void put_in_order_of_arrival(std::vector<Change>& changes);
    void answer(std::uint64_t call, const Result<replication::Outcome>& result);

    // The applier's threads
    replication::Applier::Callbacks applier_callbacks();
    void work();
    void after_flush(replication::FlushWaiter waiter);
    void flush();
    void note_applied(std::span<const replication::OrderedChange> changes);
    void arrived();
    void recall_tree();
    void check_takeover(const Step* winner, const Replaced& replaced);
    std::uint64_t appended() const { return store_->journal_status().appended.value(); }

    // Sabotage of epochs
    void sabotage_answer(replication::Event& event);
    void sabotage_claim_in(std::string& message);
    void sabotage_standing(replication::Standing& claim) const;
    void sabotage_activity(replication::Activity& activity) const;
    void sabotage_node();
    /// Returns whether the work is lost on purpose.
    bool sabotage_work(replication::Work& work);

    void boundary();
    bool sabotages(Sabotage what, std::size_t one_in) {
        return setup_.sabotage == what && prng_.one_in(one_in);
    }
    void say(const std::string& what) { world_.trace(setup_.node, what); }

    const Setup setup_;
    World& world_;
    test::Prng& prng_;
    History& history_;
    GroupService& configuration_service_;
    GroupService* const values_service_;
    std::uint64_t now_ms_ = setup_.uptime_ms;  ///< each node has a clock of its own

    std::unique_ptr<store::Store> store_;
    replication::Values values_;
    Connection* configuration_ = nullptr;  ///< the node's
    Connection* values_connection_ = nullptr;
    std::deque<QuorumNotice> quorum_inbox_;
    std::deque<std::function<void()>> letters_;
    std::vector<NodeId> ring_;
    bool has_quorum_ = false;
    std::optional<replication::Votes> votes_;
    std::uint64_t verified_ = 0;  ///< the last verification whose result was looked at
    bool has_summed_ = false;     ///< for a verification; describe() is slow
    replication::ClusterNode node_;

    const std::unique_ptr<Tree> tree_applier_;
    const std::unique_ptr<replication::LineageKeeper> lineage_;  ///< with Conduct::Ranked
    replication::Applier applier_;
    bool awaits_majority_ = false;
    bool has_given_up_ = false;
    replication::Standing claimed_;  // in the last state sync, unless it had given up
    bool has_begun_without_quorum_ = false;
    std::deque<replication::Work> works_;
    std::deque<Mark> marks_;  ///< of the changes in works_
    std::vector<replication::FlushWaiter> durable_;
    bool restart_asked_ = false;
    bool fail_next_ = false;
    int recoveries_to_fail_ = 0;
    bool try_again_ = true;
    std::size_t effects_to_live_ = 0;

    Position at_;
    const Step* tree_ = nullptr;
    std::optional<Round> round_;
    std::map<Key, std::uint64_t> arrivals_;  ///< Sabotage::ArrivalOrder
    std::set<Key> performed_;                ///< since the last takeover; must not come again
    std::uint64_t highest_sent_ = 0;         ///< own count, in the configuration group
    std::string own_go_on_;                  ///< Sabotage::OwnClock
};

}  // namespace cfsgate::simulation
