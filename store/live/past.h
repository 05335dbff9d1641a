// SPDX-License-Identifier: Apache-2.0
// The past of a store in use: snapshots, the journal as far as it reaches back, and the tree before many
// entries went at once.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/files/journal.h"
#include "store/history/removal_guard.h"
#include "store/history/reports.h"
#include "store/live/live_saves.h"
#include "store/live/live_state.h"
#include "store/live/live_tree.h"
#include "store/recovery/deletion.h"

namespace cfsgate::store {

/// Threads: any.
class PastImpl final : public Past {
public:
    /// Borrows all. `check_tree`: a snapshot outlives the tree that it is made of, and may be all that is left
    /// of it; so it counts only if this succeeds when it is written.
    PastImpl(const StoreOptions& options, LiveState& state, LiveTree& tree, Logger log,
             std::function<Status()> check_tree);

    /// The journal is open. Until then nothing else may be called.
    Status begin(Journal& journal, bool needs_snapshot);

    // --- Snapshots ---

    Result<std::string> write_snapshot() override CFSGATE_EXCLUDES(mutex_);
    Status create_snapshot(const std::string& name) override CFSGATE_EXCLUDES(mutex_);
    Status delete_snapshot(const std::string& name) override CFSGATE_EXCLUDES(mutex_);
    /// As write_snapshot(), and under a second name, which later snapshots do not push out. `diverged`: the tree
    /// has changes of its own. Such trees and those that are merely old do not push each other out.
    Result<std::string> keep_tree(bool diverged) CFSGATE_EXCLUDES(mutex_);
    /// As write_snapshot(), unless another thread has done that while this one waited for it.
    Status write_due_snapshot() CFSGATE_EXCLUDES(mutex_);
    /// Enough bytes or enough records were written since the last one.
    bool needs_snapshot() const;
    /// A snapshot has been due for another whole interval, and its retention run has not finished.
    bool is_retention_behind() const;
    /// Repeats a retention run that a reader or a state transfer has deferred.
    Status resume_retention() CFSGATE_EXCLUDES(mutex_);
    /// The store is closing, and must not wait for a long retention run.
    void cancel_retention() { saves_.cancel(); }

    // --- The past itself ---

    Result<std::vector<Note>> notes(std::uint32_t since, std::size_t most) const override;
    HistoryReach reach() const override { return saves_.reach(); }
    const IgnoredPaths& ignored() const override { return options_.ignored; }
    /// As purge_past(), and in the condensed history.
    Result<PurgeReport> purge(const std::string& path, Sequence upto, const TreeReader& now,
                              const std::vector<UnmergedFiles>& unmerged) CFSGATE_EXCLUDES(mutex_);
    /// tree.mdb is damaged: makes it anew as it was after this record.
    Status remake_tree(Sequence last) CFSGATE_EXCLUDES(mutex_);

    // --- The guard ---

    /// True: many entries went, and somebody should call keep_tree_before_burst().
    bool note_removals(RemovalGuard::Published published);
    /// Does nothing if nobody has to.
    void keep_tree_before_burst() CFSGATE_EXCLUDES(mutex_);
    std::optional<RemovalBurst> last_removal_burst() const override { return guard_.last(); }

private:
    Result<std::string> save(const TreeReader& tree, std::string name = {})
        CFSGATE_REQUIRES(mutex_);
    Result<std::string> save_automatic() CFSGATE_REQUIRES(mutex_);
    Result<std::string> save_and_expire() CFSGATE_REQUIRES(mutex_);
    Result<bool> is_good_beginning(Sequence at) CFSGATE_REQUIRES(mutex_);
    Status drop_old() CFSGATE_REQUIRES(mutex_);
    Result<DeletionResult> propose(const DeletionProposal& proposal) CFSGATE_REQUIRES(mutex_);
    /// Keeps the newest `kept` snapshots whose file names start with `prefix`.
    void rotate(const std::string& prefix, std::size_t kept) CFSGATE_REQUIRES(mutex_);
    Result<std::string> write_guard_snapshot(const RemovalBurst& burst) CFSGATE_EXCLUDES(mutex_);

    const StoreOptions& options_;
    LiveState& state_;
    LiveTree& tree_;
    const std::function<Status()> check_tree_;
    Logger log_;
    Journal* journal_ = nullptr;
    Mutex mutex_;  ///< one snapshot at a time; nothing that is purged is read meanwhile
    std::atomic<std::uint64_t> snapshot_at_bytes_{0};
    /// A snapshot is due earlier once the journal has reached both of these.
    std::atomic<std::uint64_t> early_at_record_{0};
    std::atomic<std::uint64_t> early_at_bytes_{0};
    std::atomic<std::uint64_t> retention_at_bytes_{0};  ///< when the last finished attempt began
    std::atomic<bool> retention_deferred_{false};
    LiveSaves saves_;
    RemovalGuard guard_;
    std::atomic<bool> burst_waiting_{false};
};

}  // namespace cfsgate::store
