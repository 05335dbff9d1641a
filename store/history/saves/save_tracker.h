// SPDX-License-Identifier: Apache-2.0
// Turns journal records into saves.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/change/record.h"
#include "store/history/purged.h"
#include "store/history/saves/save.h"
#include "store/history/snapshots.h"
#include "store/recovery/survey.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::store {

/// Replays the journal on a tree in memory, and compares the paths of each record before and after
/// it. Threads: one.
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
    Result<PathTree> tree() const;

private:
    SaveTracker(PastSource source, IgnoredPaths ignored, Purged purged)
        : source_(std::move(source)), ignored_(std::move(ignored)), purged_(std::move(purged)) {}

    /// `sink_failed` tells the sink's errors from the journal's.
    Status replay(Sequence upto, const Sink& sink, bool& sink_failed);
    Status apply_operation(Sequence sequence, const JournalRecord& record,
                           std::vector<Save>& saves);
    SaveHints hints_of_rename(const std::string& path, const std::string& target,
                              const Stamp& stamp) const;
    Status apply_transfer(Sequence sequence, TakeoverRecord record, std::vector<Save>& saves);
    /// Replaces the tree, and appends a Jump and the differences.
    Status jump(MemoryTree tree, const HistoryPoint& to, std::vector<Save>& saves);
    /// Appends `save` for this path with its current entry as `before`, unless the path is ignored.
    void begin_save(const std::string& path, const Save& save, std::vector<Save>& saves) const;
    /// As of the record `at`. None for null.
    std::optional<SavedEntry> saved_entry(const MemoryTree::Node* node, Sequence at) const;

    PastSource source_;
    IgnoredPaths ignored_;
    Purged purged_;
    MemoryTree tree_;
    HistoryPoint point_;
};

}  // namespace cfsgate::store
