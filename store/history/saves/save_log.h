// SPDX-License-Identifier: Apache-2.0
// The condensed history of a state directory: all of its saves files.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/save.h"
#include "store/history/saves/saves_file.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

struct SavesPart {
    std::string file;  ///< in the state directory
    SavesHeader header;
    std::uint64_t bytes = 0;
};

/// A state that was reconstructed from saves.
struct SavedState {
    HistoryPoint point;
    PathTree tree;
    IgnoredPaths ignored;  ///< `tree` says nothing about these paths
};

/// Hold a HistoryPin while using it, unless no retention can run. Threads: any.
class SaveLog {
public:
    /// Reads only headers.
    static Result<SaveLog> open(const PastSource& source);

    /// Oldest first. A part need not start where the previous one ends.
    const std::vector<SavesPart>& parts() const { return parts_; }
    struct Unusable {
        std::string file;
        Error why;
    };
    const std::vector<Unusable>& unusable() const { return unusable_; }
    std::uint64_t bytes() const;
    bool covers(Sequence at) const { return part_with(at) != parts_.end(); }

    /// Omits what was added to the file since open().
    Result<std::vector<Save>> read(const SavesPart& part, SaveFilter filter) const;

    /// Starts with the state at the end of the saves and reverts every later one, so it needs no
    /// older file. Errors: NotFound if the saves do not cover `at`; Corrupt.
    Result<SavedState> state_at(Sequence at) const;

    /// Visits the ranges in which each record increments the version by one, newest first, until
    /// `visit` returns false.
    Status for_each_range(const std::function<bool(const HistoryPoint& first,
                                                   const HistoryPoint& last)>& visit) const;

private:
    explicit SaveLog(PastSource source) : source_(std::move(source)) {}
    std::vector<SavesPart>::const_iterator part_with(Sequence at) const;

    PastSource source_;
    std::vector<SavesPart> parts_;
    std::vector<Unusable> unusable_;
};

}  // namespace cfsgate::store
