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
#include "replication/lineage/fork_file.h"
#include "replication/lineage/lineage_file.h"
#include "store/base/clock.h"
#include "store/base/log.h"

namespace cfsgate::replication {

struct LineageOptions {
    std::string directory;  ///< the store's
    bool is_durable = true;
    bool wants_reports = false;
    WallClock clock = system_wall_clock();
};

/// If the lineage cannot be written, it is deleted: the node keeps serving, but has no rank until a
/// retry succeeds. An error means that neither was possible. Threads: the applier's, except where noted.
class LineageKeeper {
public:
    /// Borrows the store.
    LineageKeeper(store::Store& store, LineageOptions options, Logger log);

    /// Adds the claim.
    Status describe(StateRead& state);
    /// The next state sync may replace this node's state, whatever its rank and cluster ID. Threads: any.
    void give_up_state() { has_given_up_ = true; }

    /// These return events for the machine.
    Result<std::vector<EpochEvent>> begin(const BeginEpoch& begin);
    Result<std::vector<EpochEvent>> seal(const Seal& seal);
    /// Keeps the displaced changes, and prepares the lineage for a crash during the takeover. If it
    /// returns an event, the takeover must not happen.
    Result<std::optional<EpochEvent>> before_takeover(const Commit& commit);
    Result<std::vector<EpochEvent>> after_takeover();

    /// After a failed write of the lineage; at most once a second.
    Result<std::vector<EpochEvent>> retry_record();
    /// While this fails, another state sync would fail too, and would pause the whole cluster.
    Status save_pending_fork();

    Status before_changes(Basis basis);
    void note_change(Version version, NodeId writer);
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
    LineageRecord with_epoch(const BeginEpoch& begin, Version version) const;
    std::vector<EpochEvent> announce(std::optional<Version> kept) const;
    Status forget_fork_without_takeover();
    Result<ChangedPaths> paths_of_fork_without_takeover() const;
    MergeWanted encode_merge(std::uint64_t id, const std::vector<Operation>& operations) const;

    store::Store& store_;
    const LineageOptions options_;
    const Logger log_;
    std::atomic<bool> has_given_up_{false};
    std::optional<std::uint64_t> store_id_;  ///< set once loaded
    LineageRecord record_;
    bool is_recorded_ = false;                ///< the file has the last epoch
    std::optional<std::uint32_t> failed_at_;  ///< the last failed write
    std::optional<EpochStart> epoch_;
    std::optional<Seal> last_seal_;
    std::optional<Fork> pending_fork_;
    std::optional<Takeover> takeover_;
    bool may_have_idle_fork_ = true;
    unsigned merge_attempts_ = 0;
};

/// Begins a local epoch while no keeper exists. A failure is logged, so that local mode always starts.
void note_local_changes(store::Store& store, const std::string& directory, const Logger& log);

}  // namespace cfsgate::replication
