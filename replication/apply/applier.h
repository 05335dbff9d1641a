// SPDX-License-Identifier: Apache-2.0
// Performs the work of a cluster's node on its tree: which changes share a transaction, what becomes of the
// rest after a failure, and when each caller is answered. It has no thread, queue or clock. Those are
// ApplierThread's in the daemon, and the scheduler's in the simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "replication/apply/work.h"
#include "replication/lineage/lineage_keeper.h"

namespace cfsgate::replication {

/// What to do when the journal is durable up to there.
struct FlushWaiter {
    enum class Kind : std::uint8_t {
        Caller,
        Report,   ///< to the other members
        Lineage,  ///< writes that file, so it blocks
    };
    Sequence upto;
    SyncCompletion done;
    Kind kind = Kind::Caller;
    bool is_awaited = false;  ///< by the applier, unless the disk is slow
};

/// Orders the waiters of one flush by kind. The last report and the last lineage cover the earlier ones.
void drop_superseded(std::vector<FlushWaiter>& waiters);

/// Answers the caller of a change that was performed or given up, if there is one. Returns what is left to
/// do after the next flush.
std::optional<FlushWaiter> answer_caller(OrderedChange& change);

/// Threads: one at a time.
class Applier {
public:
    /// They must not block.
    struct Callbacks {
        std::function<void(Event)> answer;  ///< for the machine
        /// An ordered change cannot be applied or made durable: this node must leave the group.
        std::function<void(const Error&)> broken;
        /// Answers restart(): everything before it is done or dropped.
        std::function<void(const Status&)> restarted;
        /// Required with a lineage. The waiter must run on another thread. Blocks for a bounded
        /// time if the waiter is_awaited.
        std::function<void(FlushWaiter)> after_flush = {};
    };

    /// Borrows the tree and the lineage, which is required with Conduct::Ranked.
    Applier(TreeApplier& tree, Callbacks callbacks, Logger log, LineageKeeper* lineage = nullptr);

    /// Performs the first of `works`, of which there must be one, and takes it out. If it is a change, those
    /// directly behind it are performed with it, in one transaction. They are returned with their results,
    /// for answer_caller().
    std::vector<OrderedChange> perform_next(std::deque<Work>& works);
    /// The tree may lack something that was ordered. All further work is dropped until restart() succeeds.
    void break_off(const Error& error);
    bool is_broken() const { return broken_; }
    /// Drops `works`, which were ordered before this node left the group. Then makes sure that the store
    /// serves, and tries to bring it back if it does not.
    void restart(std::deque<Work> works);
    /// Answers those who wait for work that nobody will do.
    static void drop(std::deque<Work> works);

private:
    void perform(std::vector<OrderedChange>& changes);
    void perform(ReadState& work);
    void perform(ReadUpdates& work);
    void perform(ReadMoreUpdates& work);
    void perform(StopReadingUpdates& work);
    void perform(Commit& work);
    void perform(ComputeChecksum& work);
    void perform(PrepareChange& work);
    void perform(BeginEpoch& work);
    void perform(Seal& work);
    static void perform(Barrier& work) { work.reached(); }
    void note_in_lineage(std::vector<OrderedChange>& changes);
    void begin_epoch(DueWrite due);
    Status record(DueWrite due);
    /// Threads: any.
    Status write_and_report(const LineageWrite& write) const;
    void break_off_unless(const Status& status);
    /// For the machine; an error breaks off.
    template <class T>
    void answer(Result<T> result);

    TreeApplier& tree_;
    LineageKeeper* const lineage_;
    const Callbacks callbacks_;
    Logger log_;
    bool broken_ = false;
};

}  // namespace cfsgate::replication
