// SPDX-License-Identifier: Apache-2.0
// Finds edits in the journal and in the condensed history.
//
// A search groups saves first and selects by path afterwards, so an edit has the same number and files
// however it is found. It groups without contents, and loads only those of the edits that it returns.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/history/saves/edits.h"
#include "store/history/saves/save_cursor.h"

namespace cfsgate::store {

/// A listed edit has the files that the query selects, and names its other ones.
struct EditQuery {
    std::string path = {};  ///< with everything below it; "" is everything
    /// Only this guest's configuration and firewall rules, on any node.
    std::optional<std::uint32_t> guest = {};
    /// These apply to an edit's last save.
    std::uint32_t since = 0;
    std::uint32_t until = UINT32_MAX;
    /// These apply to its last selected save, which also orders the edits.
    Sequence after = {};
    Sequence before = Sequence(UINT64_MAX);
    bool with_content = true;  ///< otherwise the entries of the files may lack it

    bool selects(const std::string& file) const;
    friend bool operator==(const EditQuery&, const EditQuery&) = default;
};

struct FoundEdits {
    std::vector<Edit> edits;  ///< newest first
    bool more = false;        ///< older ones may follow
    /// Why parts of the searched history could not be read.
    std::vector<std::string> gaps = {};  ///< only those that can hide one of the requested edits
};

class EditFinder;

/// Reads only as far back as the pages so far need, and holds a bounded number of saves. Keeping it
/// between pages makes a whole listing linear. Threads: one at a time.
class EditSearch {
public:
    /// `near`: no edit of interest ends much later than this record; by default `query.before`.
    static Result<EditSearch> open(const SaveSource& source, const EditQuery& query,
                                   std::optional<Sequence> near = {});
    EditSearch(EditSearch&&) noexcept;
    EditSearch& operator=(EditSearch&&) noexcept;
    ~EditSearch();

    /// Returns fewer edits if their contents are large, and more so as not to split one record.
    Result<FoundEdits> next(std::size_t most);
    /// For a search whose result is acted on: it reads all saves that can decide an edit's boundaries,
    /// and holds far more of them before the edit becomes partial. Call it before next().
    EditSearch& thorough();
    /// A new search with this query would find the same as next().
    const EditQuery& remaining() const { return query_; }

private:
    EditSearch(std::unique_ptr<EditFinder> finder, EditQuery query);

    std::unique_ptr<EditFinder> finder_;
    EditQuery query_;
};

/// One page of a new search.
Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query, std::size_t most);

/// The newest edit that the query finds, with all of its files.
/// Errors: NotFound; Corrupt if a later part of the history cannot be read.
Result<Edit> find_last_edit(const SaveSource& source, const EditQuery& query);
/// The edit in which this record saved `path`, with all of its files. Without a path, the record must
/// end the edit, or its part in one file. Errors: the same.
Result<Edit> find_whole_edit(const SaveSource& source, Sequence record, const std::string& path);

}  // namespace cfsgate::store
