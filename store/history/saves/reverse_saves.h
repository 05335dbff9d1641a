// SPDX-License-Identifier: Apache-2.0
// Reads the saves of the journal and of the condensed history backwards, a bounded slice at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/history/saves/save_log.h"

namespace cfsgate::store {

/// What a search covers. Hold a HistoryPin while reading from it.
struct SaveSource {
    PastSource files;
    IgnoredPaths ignored;
    Sequence current;  ///< the last journal record
};

/// A part of the history that cannot be read.
struct SaveGap {
    Sequence last;
    std::string why;
};

/// One replay of the journal, for several searches of one SaveSource. It has contents, so keep it
/// only while no purge can run.
struct SharedReplay {
    std::optional<HistoryPoint> start;  ///< none until a search has found that all saves fit
    std::vector<Save> saves;
};

/// The work is linear in the length of the history that is read. Threads: one at a time.
class ReverseSaves {
public:
    /// Starts at the present, or at least a day after the record `near`. `filter` must not accept jumps.
    /// Borrows `shared`, which may be null and changes no result.
    static Result<ReverseSaves> open(SaveSource source, SaveFilter filter, Sequence near,
                                     SharedReplay* shared);

    /// The saves between reached() and those that were read before, oldest first. There may be none.
    Result<std::vector<Save>> read_older();
    bool is_at_end() const { return journal_ == Journal::Read && parts_.empty(); }
    /// All saves after this state have been read.
    const std::optional<HistoryPoint>& reached() const { return reached_; }
    /// Those that reading has passed.
    std::vector<SaveGap> gaps() const;

private:
    /// The journal can only be read forwards. Most searches need only its end, which one pass keeps. A
    /// second pass condenses the rest into temporary parts.
    enum class Journal : std::uint8_t { Unread, EndIsRead, Read };
    struct Part {
        std::string file;  ///< its path
        HistoryPoint start;
        Sequence end;
        UniqueFd temporary = {};
    };

    ReverseSaves(SaveSource source, SaveFilter filter, SaveLog log)
        : source_(std::move(source)), filter_(std::move(filter)), log_(std::move(log)) {}
    bool is_wanted(const Save& save) const { return filter_.path(save.path) && filter_.save(save); }
    Result<std::vector<Save>> read_end_of_journal();
    Status condense_journal();
    Result<std::vector<Save>> read_end_of(Part& part);

    SaveSource source_;
    SaveFilter filter_;
    SaveLog log_;
    SharedReplay* shared_ = nullptr;
    Journal journal_ = Journal::Unread;
    std::vector<Part> parts_;  ///< what remains to be read, oldest first
    std::optional<HistoryPoint> reached_;
    std::vector<SaveGap> gaps_;
};

}  // namespace cfsgate::store
