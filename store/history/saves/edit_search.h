// SPDX-License-Identifier: Apache-2.0
// Finds edits in the journal and in the condensed history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/edits.h"
#include "store/history/saves/reverse_saves.h"

namespace cfsgate::store {

/// An edit has only the files that the query selects, and ends with the last save among them.
struct EditQuery {
    std::string path = {};  ///< with everything below it; "" is everything
    /// Only this guest's configuration and firewall rules, on any node.
    std::optional<std::uint32_t> guest = {};
    /// The remaining conditions apply to an edit's last save.
    std::uint32_t since = 0;
    std::uint32_t until = UINT32_MAX;
    Sequence after = {};
    Sequence before = Sequence(UINT64_MAX);

    bool selects(const std::string& file) const;
    friend bool operator==(const EditQuery&, const EditQuery&) = default;
};

struct FoundEdits {
    std::vector<Edit> edits;  ///< newest first
    bool more = false;        ///< older ones may follow
    /// Why parts of the searched history could not be read.
    std::vector<std::string> gaps = {};  ///< only those that can hide one of the requested edits
};

/// Reads only as far back as the pages so far need, and holds a bounded number of saves. Keeping it
/// between pages makes a whole listing linear. Threads: one at a time.
class EditSearch {
public:
    /// `near`: no edit of interest ends much later than this record; by default `query.before`.
    static Result<EditSearch> open(const SaveSource& source, const EditQuery& query,
                                   std::optional<Sequence> near = {},
                                   SharedReplay* shared = nullptr);

    /// Returns fewer edits if their contents are large, and more so as not to split one record.
    Result<FoundEdits> next(std::size_t most);
    /// For a search whose result is acted on: it reads all saves that can decide an edit's boundaries,
    /// and holds far more of them before the edit becomes partial.
    /// For the edit with the record `selected`, it also reads back to the other beginnings.
    EditSearch& thorough(Sequence selected = {});
    /// A new search with this query would find the same as next().
    const EditQuery& remaining() const { return query_; }

private:
    EditSearch(ReverseSaves reader, EditQuery query)
        : reader_(std::move(reader)), query_(std::move(query)) {}
    /// None at the end.
    Result<std::optional<Edit>> next_edit();
    /// Whether every save from this time on has been read.
    bool has_read(std::int64_t time) const;
    /// The time from which all saves must have been read before `group` is returned.
    std::int64_t needed_from(const SaveGroup& group) const;
    /// Whether older saves must be read before the newest group is returned, with `bytes` in memory.
    bool needs_older(std::uint64_t bytes) const;
    Status read_more();

    ReverseSaves reader_;
    EditQuery query_;
    std::vector<Save> saves_;        ///< oldest first
    std::vector<SaveGroup> groups_;  ///< of those saves that were not returned yet
    std::uint64_t bytes_ = 0;        ///< the weight of these
    Sequence selected_;
    bool is_thorough_ = false;
    bool has_overflowed_ = false;  ///< any further edit may be the rest of a partial one
};

/// One page of a new search.
Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query, std::size_t most);

/// The newest edit that the query finds, with only the files that it selects.
/// Errors: NotFound; Corrupt if a later part of the history cannot be read.
Result<Edit> find_last_edit(const SaveSource& source, const EditQuery& query,
                            SharedReplay* shared = nullptr);
/// The edit that this record belongs to, with all of its files. Errors: the same.
Result<Edit> find_whole_edit(const SaveSource& source, Sequence record, const std::string& path,
                             SharedReplay* shared = nullptr);

}  // namespace cfsgate::store
