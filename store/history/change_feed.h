// SPDX-License-Identifier: Apache-2.0
// Every change of this node's tree in its order, for programs that follow it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/result.h"
#include "store/files/journal_tail.h"
#include "store/history/history.h"

namespace cfsgate::store {

/// A place behind a change. Numbers of versions and records can come twice: after a state sync, a repair, or
/// a power cut that took changes which were not durable. So the change is named by its time as well.
struct Cursor {
    Version version;
    Sequence record;
    std::uint32_t mark = 0;  ///< the change's time; before the first one a part of the store's id

    friend bool operator==(const Cursor&, const Cursor&) = default;
};
/// "17.230.1798000000"
std::string to_string(const Cursor& cursor);
/// Errors: Invalid.
Result<Cursor> parse_cursor(std::string_view text);

/// Threads: one at a time, also while the store is used.
class ChangeFeed {
public:
    /// Begins behind a record, or before the first one with 0. Errors: NotFound where it is not kept.
    static Result<ChangeFeed> behind(const std::string& directory, Sequence record,
                                     const SharedIndex& index = {});
    /// Goes on from a cursor. Errors: NotFound where this history does not have that change; the text
    /// names the newest version that it may have had in common with the cursor's.
    static Result<ChangeFeed> from(const std::string& directory, const Cursor& cursor,
                                   const SharedIndex& index = {});

    const Cursor& cursor() const { return cursor_; }
    /// The next `most` changes up to record `upto`, which must have been written; a takeover comes alone.
    /// One also stands for records that are lost or damaged, if a snapshot holds what they did.
    /// Errors: NotFound where some of them are not kept any more; Corrupt.
    Result<std::vector<HistoryRecord>> next(Sequence upto, std::size_t most);

private:
    ChangeFeed(std::string directory, JournalTail tail, const Cursor& cursor)
        : directory_(std::move(directory)), tail_(std::move(tail)), cursor_(cursor) {}
    Result<HistoryRecord> pass_lost_records(Sequence upto);

    std::string directory_;
    JournalTail tail_;
    Cursor cursor_;
};

}  // namespace cfsgate::store
