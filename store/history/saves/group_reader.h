// SPDX-License-Identifier: Apache-2.0
// One pass backwards through history, which returns each group once no older save can belong to it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/history/saves/grouping.h"
#include "store/history/saves/save_cursor.h"

namespace cfsgate::store {

/// A part of the history that cannot be read.
struct SaveGap {
    Sequence last;
    std::string why;
};

/// Holds a bounded number of saves, and no contents of its own. Threads: one at a time.
class GroupReader {
public:
    struct Options {
        SaveFilter filter;  ///< the saves that are grouped
        /// Only groups with such a save are returned, in the order of their last one.
        std::function<bool(const Save&)> selects;
        Sequence after;  ///< that save follows this record
        bool is_thorough = false;
    };
    struct Found {
        const SaveGroup* group = nullptr;
        std::size_t last = 0;  ///< its last selected save; its last save if none is selected
        bool is_selected = false;
    };

    /// Begins at the cursor's position. Nothing else may move the cursor during the pass.
    GroupReader(SaveCursor& cursor, Options options)
        : cursor_(cursor), options_(std::move(options)) {}

    /// The next older group; none at the end. It is valid until the next call, as are saves() and
    /// groups(), to which its indexes refer.
    Result<std::optional<Found>> next();
    const std::vector<DigestedSave>& saves() const { return saves_; }
    const std::vector<SaveGroup>& groups() const { return groups_; }
    /// Ends the pass before the groups up to this record. A later call can extend it again.
    void stop_at(Sequence record) { options_.after = record; }

    /// Whether a group was returned before its beginning was certain. Any further one may be its rest.
    bool has_overflowed() const { return has_overflowed_; }
    /// Those that the pass has met.
    const std::vector<SaveGap>& gaps() const { return gaps_; }

private:
    bool has_read_all_of(const SaveGroup& group, std::int64_t margin_seconds = 0) const;
    bool needs_older() const;
    Status read_more();
    void regroup();

    SaveCursor& cursor_;
    Options options_;
    std::int64_t reached_time_ = INT64_MAX;
    std::vector<DigestedSave> saves_;  ///< oldest first
    /// For each save. A passed save stays while it precedes one that is due, whose group it can affect.
    std::vector<bool> is_passed_;
    std::vector<SaveGroup> groups_;
    std::vector<Found> due_;       ///< oldest first
    std::size_t held_saves_ = 0;   ///< up to the last one that is due
    std::uint64_t due_bytes_ = 0;  ///< the weight that the due saves had with their contents
    bool has_overflowed_ = false;
    std::vector<SaveGap> gaps_;
};

}  // namespace cfsgate::store
