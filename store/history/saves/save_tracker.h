// SPDX-License-Identifier: Apache-2.0
// Turns journal records into saves.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/change/record.h"
#include "store/history/purged.h"
#include "store/history/saves/save.h"
#include "store/history/snapshots.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

/// Follows the journal on a copy of the tree in memory. The journal holds only operations that
/// succeeded, so this omits the checks and the tables of apply(), which dominate a replay.
/// Threads: one.
class SaveTracker {
public:
    /// Receives the saves of one record, never none, after the tracker has moved to that record.
    using Sink = std::function<Status(std::vector<Save>& saves)>;

    /// At the state after the record `at`. Errors: NotFound if it cannot be reconstructed.
    static Result<SaveTracker> open(const PastSource& source, Sequence at, IgnoredPaths ignored);
    /// At the oldest state from `earliest` on that the retained journal continues.
    static Result<SaveTracker> open_oldest(const PastSource& source, Sequence earliest,
                                           IgnoredPaths ignored);

    /// Moves to the record `upto`. Missing or corrupt records are bridged by the differences to the
    /// next snapshot. Errors: NotFound or Corrupt if no snapshot follows them; those of the sink.
    Status advance(Sequence upto, const Sink& sink);
    /// Moves to the next record, which the caller has read, and appends its saves. Errors: Corrupt,
    /// BadMessage.
    Status apply_record(Sequence sequence, std::string_view payload, std::vector<Save>& saves);

    const HistoryPoint& point() const { return point_; }
    /// Includes ignored paths.
    PathTree tree() const;

private:
    SaveTracker(PastSource source, IgnoredPaths ignored, Purged purged)
        : source_(std::move(source)), ignored_(std::move(ignored)), purged_(std::move(purged)) {}
    static Result<SaveTracker> create(const PastSource& source, IgnoredPaths ignored);

    /// `sink_failed` tells the sink's errors from the journal's.
    Status replay(Sequence upto, const Sink& sink, bool& sink_failed);
    /// Without `saves`, it does not compare the snapshot with the previous state.
    Status load(const SnapshotFile& snapshot, std::vector<Save>* saves);
    Status apply_operation(Sequence sequence, JournalRecord record, std::vector<Save>& saves);
    SaveHints hints_of_rename(const std::string& path, const std::string& target,
                              const Stamp& stamp) const;
    Status apply_transfer(Sequence sequence, TakeoverRecord record, std::vector<Save>& saves);
    /// Replaces the tree, and appends a Jump and the differences.
    void jump(PathTree tree, const HistoryPoint& to, std::vector<Save>& saves);
    /// Sets or removes one entry. Appends `save` with both sides unless the path is ignored.
    void change(const std::string& path, std::optional<SavedEntry> after, const Save& save,
                std::vector<Save>& saves);
    std::optional<SavedEntry> as_of(std::optional<SavedEntry> entry, Sequence at) const;

    PastSource source_;
    IgnoredPaths ignored_;
    Purged purged_;
    PathTree tree_;
    HistoryPoint point_;
};

}  // namespace cfsgate::store
