// SPDX-License-Identifier: Apache-2.0
// Reads the saves files and the journal after them as one sequence of saves.
//
// The cursor stands between two journal records. Each read moves it over one slice, which never splits
// the saves of a record. History that is missing or corrupt is a slice too, so that no reader can
// pass a gap without seeing it. The cursor writes nothing.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/digested_save.h"
#include "store/history/saves/save_log.h"

namespace cfsgate::store {

class SaveTracker;

/// What a cursor covers. Hold a HistoryPin while reading from it.
struct SaveSource {
    PastSource files;
    IgnoredPaths ignored;
    Sequence current;  ///< the last journal record
};

template <class S>
struct SaveSlice {
    HistoryPoint reached;          ///< the state at which the cursor now stands
    std::vector<S> saves = {};     ///< oldest first; there may be none
    std::vector<Error> gaps = {};  ///< why saves of this slice are missing
};

/// Names one side of a save, and the entry that is to receive its content.
struct WantedContent {
    Sequence record;
    std::string path;
    std::optional<SavedEntry> Save::* side = nullptr;
    SavedEntry* entry = nullptr;
};

/// It caches contents, so discard it after a purge. Threads: one at a time.
class SaveCursor {
public:
    /// Stands at the present.
    static Result<SaveCursor> open(SaveSource source);

    /// The record after which the cursor stands.
    Sequence position() const { return position_; }
    void seek(Sequence record) { position_ = record; }
    /// Moves at least kEditSecondsMax past this record, or to the present.
    void seek_past_edits_of(Sequence record);

    bool has_older() const;
    /// Reads for grouping: without jumps, ignored paths and folded writes. A save has its contents
    /// only if the cursor caches them anyway. Requires has_older().
    Result<SaveSlice<DigestedSave>> older(const SaveFilter& filter);
    /// Supplies contents that older() has omitted. Errors: NotFound if they have expired; Corrupt.
    Status load(const std::vector<WantedContent>& wanted) const;

    /// Reads a few MiB of saves as they were recorded. Errors: NotFound or Corrupt for the journal.
    Result<SaveSlice<Save>> newer(const SaveFilter& filter = {});
    /// Whether all saves files lie before the cursor.
    bool is_in_journal() const { return position_ >= condensed_end(); }
    /// A tracker at the first state after the saves files that the journal continues.
    Result<SaveTracker> journal_start() const;
    /// The state before the first saves file, if there is one.
    std::optional<HistoryPoint> condensed_start() const;

    /// The state at the cursor. If that has expired or is corrupt, the first later state that the
    /// history continues; if the cursor is in the future, the current state.
    Result<SavedState> first_state() const;

private:
    /// The saves of the journal from `start` to `end`. A save needs the state before its record, so
    /// the journal can only be replayed forwards. Keeping the result spares later reads that replay.
    struct Replay {
        HistoryPoint start;
        Sequence end;
        std::deque<DigestedSave> digested = {};  ///< the older saves, without contents
        std::vector<Save> recent = {};
        std::uint64_t recent_bytes = 0;
        std::vector<Error> gaps = {};

        void add(std::vector<Save>& saves);
    };

    SaveCursor(SaveSource source, SaveLog log)
        : source_(std::move(source)), log_(std::move(log)), position_(source_.current) {}
    Sequence condensed_end() const;
    HistoryPoint with_record_time(const HistoryPoint& point) const;
    std::vector<Error> unusable_files_before() const;
    Status replay_journal();
    Result<SaveSlice<DigestedSave>> older_in_journal(const SaveFilter& filter);
    Result<SaveSlice<DigestedSave>> older_in_files(const SaveFilter& filter) const;
    Result<SaveSlice<Save>> newer_in_journal(const SaveFilter& filter) const;
    Result<SaveSlice<Save>> newer_in_files(const SaveFilter& filter) const;

    SaveSource source_;
    SaveLog log_;
    Sequence position_;
    /// The journal has no save up to this record that the files lack. A replay can raise it.
    Sequence journal_floor_ = condensed_end();
    std::optional<Replay> replay_;
};

}  // namespace cfsgate::store
