// SPDX-License-Identifier: Apache-2.0
// One node of a cluster: when it is in the groups, whether it may write, which changes it sends, and what
// it tells their callers. The same code runs in the daemon and in the simulation.
//
// **The way of a change.** submit() looks at the tree on the caller's thread and makes the change fit it
// (prepare.h). Then the change is held until the group can take it, and in flight until it comes back in
// the group's order (change_queue.h). take_works() hands it to the applier with all that others have sent,
// and the applier answers the caller.
//
// **Eras.** Between the look at the tree and the sending, this node may have taken over another tree. So
// the trees that it has had are counted; a change that was prepared in an earlier era is prepared anew,
// by the applier, behind all that came before.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/apply/work.h"
#include "replication/node/absences.h"
#include "replication/node/activity_record.h"
#include "replication/node/change_queue.h"
#include "replication/node/cluster_options.h"
#include "replication/node/group_link.h"
#include "replication/node/majority_answers.h"
#include "replication/node/ports.h"
#include "replication/node/quorum.h"
#include "replication/node/rotation_gate.h"
#include "replication/node/shown_quorum.h"
#include "replication/node/values_group.h"

namespace cfsgate::replication {

/// Never waits. Threads: the owner's one thread, but where said.
class ClusterNode final : private LinkOwner {
public:
    /// Borrows the store and the ports. `conduct`: tests of mixed groups need the original's.
    ClusterNode(store::Store& store, ClusterOptions options, NodePorts& ports, Logger log,
                Conduct conduct = Conduct::Ranked);

    // --- Callers. Threads: any ---

    bool quorate() const { return quorate_.load(std::memory_order_acquire); }
    void submit(Submission submission, Completion done);
    /// As Sequencer.
    void catch_up(SyncCompletion done);
    /// Sends an operation as it is. The completion may be empty; NotFound is a success for those whose
    /// path nobody can create. `delivered` is called at its place in the order.
    void send_raw(GroupOperation operation, Completion done = {},
                  std::function<void()> delivered = {});
    /// As RotationAnswers::keep_back(), where the cluster wants that.
    SyncCompletion past_rotation(Sequence record, SyncCompletion done) {
        return options_.ack == Ack::Rotation ? rotation_.keep_back(record, std::move(done)) : done;
    }

    // --- What happens ---

    void on_quorum(bool quorate, std::vector<NodeId> ring);
    void on_corosync_lost();
    void on_config(ClusterConfig config);
    /// The results of ReadState, ReadUpdates, Commit and ComputeChecksum.
    void on_applier_answer(Event event);
    /// The answer to NodePorts::restart_applier().
    void on_applier_ready(const Status& ready);
    /// An ordered change cannot be applied here.
    void on_applier_broken(const Error& error);
    /// Something of this node's state may be wrong: it leaves the groups, and comes back with the others'
    /// tree.
    void begin_anew(const std::string& reason);
    /// To be called every second.
    void tick();
    /// Asks for a verification, if this is the lowest member.
    void verify();

    // --- What the owner does after each of them ---

    /// Sends what can be sent now.
    void flush();
    /// The same in steps: a marker ends the wait of other members (daemon_wait.h), held changes go to
    /// the links, then each link to corosync.
    void announce_service();
    void send_held();
    /// For the applier, in this order.
    std::vector<Work> take_works() { return std::exchange(works_, {}); }

    GroupLink& configuration() { return configuration_; }
    const GroupLink& configuration() const { return configuration_; }
    MajorityAnswers& majority() { return majority_; }
    ValuesGroup& values() { return values_; }
    const ValuesGroup& values() const { return values_; }
    ShownQuorum& shown_quorum() { return shown_; }
    const ShownQuorum& shown_quorum() const { return shown_; }
    ActivityRecord& activity() { return activity_; }

    /// Leaves the groups.
    void stop();
    /// Answers all callers who still wait. An answer may bring the next append: true if nobody is left.
    bool release_all(const std::string& reason);

    // --- What others see ---

    /// Without what the applier knows.
    ClusterStatus describe() const;
    /// The few numbers of it that change all the time.
    void describe_counts(ClusterStatus& status) const;
    /// Callers who have no answer yet.
    std::size_t waiting() const {
        return queue_.held() + queue_.in_flight() + rotation_.gate().size() +
               majority_.gate().size();
    }
    /// Whether send_held() has to look.
    bool has_held() const {
        return queue_.held() > 0 ||
               can_send_.load(std::memory_order_relaxed) != configuration_.can_send();
    }

private:
    struct Performer;

    // LinkOwner, of the configuration's group
    void perform(Effect effect) override;
    void given_up(std::uint64_t own_count, const Error& error) override;
    void before_message() override;
    void view_changed() override;
    void prepare_to_join() override { ports_.restart_applier(take_works()); }

    void consider_quorum();
    void post_change(HeldChange change);
    /// False: they are refused.
    bool may_wait(SteadyTime now);
    void prepare_again(HeldChange change);

    store::Store& store_;
    const ClusterOptions options_;
    NodePorts& ports_;
    Logger log_;

    std::atomic<bool> quorate_{false};
    std::atomic<bool> can_send_{false};
    /// A new one begins when changes that were prepared may not fit the tree any more.
    std::atomic<std::uint64_t> era_{0};
    AppendTurns turns_;
    RefusalReason refusal_;

    Quorum quorum_;
    Absences absences_;
    ClusterConfig corosync_config_;
    std::vector<NodeId> logged_members_;
    GroupLink configuration_;
    ValuesGroup values_;
    ChangeQueue queue_;
    RotationAnswers rotation_;
    MajorityAnswers majority_;
    ActivityRecord activity_;
    /// The nodes of another cluster, while corosync lists one. This node forms no group without them.
    std::set<NodeId> foreign_to_;
    Version cluster_version_;  // of their state; see StaysOut
    bool has_older_members_ = true;
    bool may_apply_ = false;  // as quorate_, but also while this node stays out
    std::vector<Work> works_;
    SteadyTime out_since_{};             // of the configuration group
    bool takes_over_ = false;            // the commit under way brings another tree
    std::uint64_t era_of_transfer_ = 0;  // the first one after the last such commit
    std::optional<Verification> verification_;
    SteadyTime next_votes_{};
    SteadyTime next_verify_{};
    ShownQuorum shown_;
};

/// As ClusterSequencer::order_purge(). Threads: any.
void order_purge(ClusterNode& node, std::string_view path, OrderCompletion done);

}  // namespace cfsgate::replication
