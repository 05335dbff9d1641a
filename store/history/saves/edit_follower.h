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

/// Which of the edits that may still continue are returned all the same.
enum class Release : std::uint8_t {
    None,
    AtShutdown,  ///< all but those that have a guest locked
    InOrder,     ///< all, once everything was read; until then, no edit overtakes one of them
};

/// The one place that decides when an edit has ended, for the audit log, `watch --saves` and the Git export.
///
/// An edit has ended when its operation has paused for longer than it is expected to, or when a later
/// edit of one of its files has ended. If the operation continues all the same, its further saves form
/// another edit. Every save is therefore returned once, also across followers that start at position().
/// The history is the queue: a caller that stops asking loses nothing until it expires.
/// Holds a copy of the tree and a bounded number of saves. Threads: one at a time.
class EditFollower {
public:
    /// Groups all saves, and returns the edits of the files at or below the normalized `paths`.
    EditFollower(std::string directory, IgnoredPaths ignored, FollowPosition start,
                 std::vector<std::string> paths = {""}, SharedIndex index = {},
                 bool with_content = false);

    /// Reads a bounded part of the history up to the record `current`. `now` is in seconds since 1970.
    /// After an error, the call can be repeated.
    Status read(Sequence current, std::int64_t now);
    /// At most `most` edits, oldest first.
    std::vector<EndedEdit> take(std::size_t most, Release release = Release::None);

    /// Whether read() and take() can return more at once.
    bool is_behind() const { return is_behind_ || is_cut_; }
    /// Otherwise, nothing ends for this long unless there is a new save.
    std::int64_t idle_seconds() const { return idle_seconds_; }
    /// The newest record that was read. Its sequence is 0 before the first one.
    const HistoryPoint& reached() const { return reached_; }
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
        std::int64_t time = 0;           ///< by this host's clock, unless it was a backlog
        std::uint32_t open_seconds = 0;  ///< continuation_seconds() of the save
    };

    Status read_journal(Sequence current);
    Status reopen(Sequence current, bool bridge);
    void add(std::vector<Save>& saves, const HistoryPoint& reached);
    bool selects(const std::string& path) const;
    void skip(Sequence from, Sequence to);
    std::int64_t pause_of(const SaveGroup& group, const LatestSaves& latest) const;
    std::vector<bool> find_open(const std::vector<SaveGroup>& groups, Release release);

    std::string directory_;
    IgnoredPaths ignored_;
    FollowPosition start_;
    std::vector<std::string> paths_;
    SharedIndex index_;
    bool with_content_;
    std::optional<Live> live_;
    Sequence read_;         ///< the saves up to this record were taken or are in `saves_`
    Sequence taken_;        ///< the newest record that was taken
    std::int64_t now_ = 0;  ///< while it is behind, the time of `read_`
    HistoryPoint reached_;
    bool is_behind_ = true;
    bool is_cut_ = false;  ///< the last take() has left ended edits
    std::int64_t idle_seconds_ = 1;
    std::vector<DigestedSave> saves_;
    std::vector<Arrival> arrivals_;  ///< one for each save
    std::uint64_t bytes_ = 0;        ///< the memory of the saves
    std::uint64_t lost_ = 0;
};

}  // namespace cfsgate::store
