// SPDX-License-Identifier: Apache-2.0
// The one Store there is: changes (store.cc), errors and the way back (recovery.cc). The rest are objects
// of their own: its start (start.h), tree.mdb (live_tree.h), the state file (live_state.h), what it keeps
// of the past (past.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/files/file_io.h"
#include "store/files/journal.h"
#include "store/live/checkpoints.h"
#include "store/live/health.h"
#include "store/live/live_state.h"
#include "store/live/live_tree.h"
#include "store/live/past.h"
#include "store/live/start.h"
#include "store/store.h"

namespace cfsgate::store {

class StoreImpl final : public Store {
public:
    StoreImpl(StoreOptions options, Logger log);
    ~StoreImpl() override;

    Status start();

    Result<std::unique_ptr<ReadView>> read() const override {
        return std::unique_ptr<ReadView>(CFSGATE_TRY(tree_.read()));
    }
    void observe_removals(RemovalObserver observer) override {
        removal_observer_ = std::move(observer);
    }
    void observe_takeovers(TakeoverObserver observer) override {
        takeover_observer_ = std::move(observer);
    }
    Result<std::unique_ptr<Batch>> begin() override;
    Result<TakeoverReport> take_over(const Takeover& takeover) override;
    Status sync(Sequence upto) override;
    Status flush(Sequence upto) override;
    bool needs_flush(Sequence upto) const override;
    std::optional<std::string> failure() const override { return health_.failure(); }
    std::optional<std::string> trouble() const override { return health_.trouble(); }
    Status check_files() const override { return state_.own_files().check(); }
    Status try_recover() override;
    void condemn_tree(const std::string& why) override;
    void recover_by_itself() override;
    const GuestRegistry& guests() const override { return tree_.guests(); }
    const ChangeCounters& change_counters() const override { return tree_.counters(); }
    LockLeases& lock_leases() override { return tree_.leases(); }
    JournalStatus journal_status() const override;
    std::uint64_t configuration_changes() const override { return configuration_changes_; }
    std::optional<std::uint64_t> publications() const override {
        if (is_publishing_) return std::nullopt;
        return publications_.load();
    }
    std::optional<OldestReader> oldest_reader() const override {
        return tree_.environment().oldest_reader();
    }
    StartKind start_kind() const override { return start_kind_; }
    std::uint64_t file_system_id() const override { return state_.file_system_id(); }
    Status set_file_system_id(std::uint64_t id) override { return state_.set_file_system_id(id); }
    bool is_own_file_system_id(std::uint64_t id) const override {
        return state_.is_own_file_system_id(id);
    }
    Result<Index> index() const override { return CFSGATE_TRY(tree_.trusted_digests())->index(); }
    Result<std::string> encoded_index() const override {
        return CFSGATE_TRY(tree_.trusted_digests())->encoded_index();
    }
    Result<Digest> tree_checksum() const override {
        return CFSGATE_TRY(tree_.trusted_digests())->tree_checksum();
    }
    Past& past() override { return past_; }
    SharedIndex journal_index() const override { return journal_->index(); }
    Result<PurgeReport> purge_history(const std::string& path,
                                      const UnmergedSource& unmerged) override;
    Result<Ending> end(Ending wanted) override;

private:
    class BatchImpl;

    Result<TakeoverReport> perform(const Takeover& takeover);
    /// Writes what the journal has collected, then makes the tree the published one. On an error
    /// nothing of it happened.
    Status publish(std::unique_ptr<TreeWriter> tree, Sequence last,
                   const std::vector<InodeNumber>& changed, bool has_configuration);
    Status write_and_commit(std::unique_ptr<TreeWriter> tree, Sequence last,
                            const std::vector<InodeNumber>& changed, bool has_configuration);
    /// Writes snapshots, makes the next journal segment, and looks for damage, so that no caller has to.
    void maintain();
    void stop_threads();

    /// A change could not be stored; the store may have to refuse more of them.
    void consider(const Error& error);
    /// Does not throw, because it is also the response to a failed allocation.
    void fail_store(std::string_view why, Errno cause = Errno::InputOutput);
    /// After an error the way back has begun.
    Status need_whole_tree();
    void examine_tree();
    Status leave_clean();

    const StoreOptions options_;
    Logger log_;
    StartKind start_kind_ = StartKind::Fresh;
    Health health_;
    LiveState state_;
    LiveTree tree_;
    Checkpoints checkpoints_;
    std::unique_ptr<Journal> journal_;
    PastImpl past_;
    RemovalObserver removal_observer_;
    TakeoverObserver takeover_observer_;
    std::atomic<bool> short_of_space_{false};
    std::atomic<std::uint64_t> configuration_changes_{0};
    std::atomic<std::uint64_t> publications_{0};
    std::atomic<bool> is_publishing_{false};  ///< from before a commit until it is counted
    /// The start, as long as a full disk keeps it from finishing. Used under batch_mutex_.
    std::unique_ptr<Start> start_;
    std::atomic<bool> is_started_{false};

    /// Held by the open batch, by a takeover and by the way back to service.
    Mutex batch_mutex_;
    Worker maintenance_;
    Worker recovery_;
};

}  // namespace cfsgate::store
