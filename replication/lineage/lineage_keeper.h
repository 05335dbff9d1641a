// SPDX-License-Identifier: Apache-2.0
// Keeps this node's lineage in step with its store, and keeps the changes that a takeover displaces.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "replication/core/group_machine.h"
#include "replication/lineage/configuration_change.h"
#include "replication/lineage/fork_file.h"
#include "replication/lineage/lineage_file.h"
#include "store/base/clock.h"
#include "store/base/files.h"
#include "store/base/log.h"
#include "store/base/mutex.h"

namespace cfsgate::replication {

struct LineageOptions {
    std::string directory;  ///< the store's
    bool is_durable = true;
    bool wants_reports = false;
    WallClock clock = system_wall_clock();
    /// For notices. Threads: the applier's.
    std::function<std::string(NodeId)> name_of = {};
};

/// A lineage that is in memory, but not yet on disk.
struct LineageWrite {
    /// How long later changes wait for it.
    enum class Wait : std::uint8_t {
        None,     ///< a crash keeps the previous seal, and this one was not reported
        Briefly,  ///< after a crash, they would count as changes of the previous epoch
        Fully,
    };
    LineageFile file;
    std::uint64_t number = 0;
    Wait wait = Wait::Fully;
    std::optional<Flushed> report = {};  ///< for the machine, once it is written
};
using DueWrite = Result<std::optional<LineageWrite>>;

/// If the lineage cannot be written, the previous file stays. The node keeps serving, but takes over no
/// other state and does not count toward a majority until a retry succeeds.
/// Threads: the applier's, except where noted.
class LineageKeeper {
public:
    /// Borrows the store.
    LineageKeeper(store::Store& store, LineageOptions options, Logger log);

    /// Adds the claim. A new installation that has stayed out of a cluster with a higher version gives
    /// up its state for this state sync.
    Status describe(StateRead& state, Version cluster_version);
    /// The next state sync may replace this node's state, whatever its rank and cluster ID. Threads: any.
    void give_up_state() { has_given_up_ = true; }

    /// The caller passes each DueWrite to write().
    DueWrite begin(const BeginEpoch& begin);
    DueWrite seal(const Seal& seal);
    /// After begin() or after_takeover().
    EpochBegun begun() const;
    /// Keeps the displaced changes, and prepares the lineage for a crash during the takeover. False:
    /// the winning state belongs to another cluster, and the takeover must not happen. Sets `common`,
    /// `kept` and `split_since`.
    Result<bool> before_takeover(Commit& commit);
    DueWrite after_takeover();

    /// True if it may be reported. It never replaces a newer file, and fails only if the store does.
    /// Threads: any.
    Result<bool> write(const LineageWrite& due) CFSGATE_EXCLUDES(file_mutex_);

    /// Call it after changes. A write is due if the last one has failed, or if the journal would not
    /// say enough after a crash; at most once a second.
    DueWrite record_if_due();
    /// Call it when this node has left the group. It also saves a fork that is still pending. While that
    /// fails, another state sync would fail too, and would pause the whole cluster.
    Status end_epoch();

    /// `has_save`: not all of the changes are locks, heartbeats or temporary files. `basis` is then
    /// the weakest one of the saves.
    DueWrite before_changes(Basis basis, bool has_save);
    void note_change(Version version, NodeId writer, ChangeClass change);
    /// What to report once this version is flushed, if any member waits for that.
    std::optional<Flushed> report_of(Version version) const;

    /// Call it before any change that the group has not ordered.
    Status begin_local_epoch();
    /// After the last change.
    Status close();

private:
    struct Takeover {
        EpochStart start;
        LineageRecord record;
        Version kept;
    };

    Status load();
    Status save(bool is_closed = false, const std::optional<LineageRecord>& after_takeover = {});
    Result<LineageWrite> prepare(LineageWrite::Wait wait);
    bool is_routine_epoch() const;
    Result<bool> is_new_installation(Version cluster_version) const;
    bool gives_up_state() const { return has_given_up_ || joins_as_new_; }
    Status keep_snapshot(const std::string& name);
    LineageRecord with_epoch(const BeginEpoch& begin, Version version) const;
    Status forget_fork_without_takeover();
    Result<ChangedPaths> paths_of_fork_without_takeover() const;
    void keep_ancestor_if_possible(Flush flush);
    Status post_adopted_edits(const Epoch& edits, const std::string& id);
    std::uint64_t new_id() const;

    store::Store& store_;
    const LineageOptions options_;
    const Logger log_;
    std::atomic<bool> has_given_up_{false};
    bool joins_as_new_ = false;              ///< in the present state sync
    std::optional<std::uint64_t> store_id_;  ///< set once loaded
    LineageRecord record_;
    bool needs_ancestor_ = false;  ///< before the next save
    std::uint32_t saved_at_ = 0;   ///< the last attempt
    std::optional<EpochStart> epoch_;
    std::optional<Version> kept_;  ///< by the takeover that began the epoch
    std::optional<Fork> pending_fork_;
    std::optional<Takeover> takeover_;
    bool may_have_idle_fork_ = true;

    std::uint64_t writes_prepared_ = 0;
    std::uint64_t first_write_of_epoch_ = 0;
    std::uint64_t write_before_saves_ = 0;  ///< no save is applied before this one has ended
    std::atomic<std::uint64_t> last_write_{0};
    std::atomic<bool> has_failed_{false};  ///< the last write
    Mutex file_mutex_;
    Status last_result_ CFSGATE_GUARDED_BY(file_mutex_);
};

/// Begins a local epoch while no keeper exists. A failure is logged, so that local mode always starts.
void note_local_changes(store::Store& store, const std::string& directory, const Logger& log);

}  // namespace cfsgate::replication
