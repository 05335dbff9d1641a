// SPDX-License-Identifier: Apache-2.0
// Follows the history of a running store forwards, and returns each edit once it has ended.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "store/base/result.h"
#include "store/files/journal_tail.h"
#include "store/history/saves/edits.h"
#include "store/history/saves/save_tracker.h"

namespace cfsgate::store {

/// The journal records whose saves are still due: all that follow `after`, and those in `held`.
struct FollowPosition {
    Sequence after;
    std::set<Sequence> held = {};

    friend bool operator==(const FollowPosition&, const FollowPosition&) = default;
};

struct EndedEdit {
    Edit edit;  ///< with at least one file; a whole state transfer is one edit
    std::vector<Sequence> records;
};

/// An edit has ended when its operation has paused for longer than it is expected to. If the operation
/// continues all the same, its further saves form another edit, so every save is returned once. The
/// history is the queue: a caller that stops asking loses nothing until it expires.
/// Holds a copy of the tree and a bounded number of saves. Threads: one at a time.
class EditFollower {
public:
    EditFollower(std::string directory, IgnoredPaths ignored, FollowPosition start);

    /// Reads a bounded part of the history up to the record `current`. `now` is in seconds since 1970.
    /// After an error, the call can be repeated.
    Status read(Sequence current, std::int64_t now);
    /// At most `most` edits, oldest first. With `is_ending`, only the lock of a guest holds one back.
    std::vector<EndedEdit> take(std::size_t most, bool is_ending = false);

    bool is_behind() const { return is_behind_; }
    /// A follower that starts there returns what this one has not returned yet.
    FollowPosition position() const;
    /// How many records were expired or corrupt since the last call.
    std::uint64_t take_lost() { return std::exchange(lost_, 0); }
    /// Call after a purge, which changes the records that follow.
    void reload() { live_.reset(); }

private:
    struct Live {
        SaveTracker tracker;
        JournalTail tail;
    };
    using LatestSaves = std::unordered_map<std::string_view, std::size_t>;
    struct Arrival {
        std::int64_t time = 0;           ///< set at the end of read()
        std::uint32_t open_seconds = 0;  ///< continuation_seconds() of the save
    };

    Status read_journal(Sequence current);
    Status reopen(Sequence current, bool bridge);
    void add(std::vector<Save>& saves, const HistoryPoint& reached);
    void skip(Sequence from, Sequence to);
    std::int64_t pause_of(const SaveGroup& group, const LatestSaves& latest) const;
    void remove(const std::vector<bool>& is_taken);

    std::string directory_;
    IgnoredPaths ignored_;
    FollowPosition start_;
    std::optional<Live> live_;
    Sequence read_;         ///< the saves up to this record were taken or are in `saves_`
    Sequence taken_;        ///< the newest record that was taken
    std::int64_t now_ = 0;  ///< while it is behind, the time of `read_`
    bool is_behind_ = true;
    std::vector<Save> saves_;
    std::vector<Arrival> arrivals_;  ///< one for each save
    std::uint64_t bytes_ = 0;        ///< the weight of the saves
    std::uint64_t lost_ = 0;
};

}  // namespace cfsgate::store
