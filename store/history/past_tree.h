// SPDX-License-Identifier: Apache-2.0
// A tree as it once was, put together again in a temporary file in the state directory.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/files/snapshot_list.h"
#include "store/recovery/rebuild.h"
#include "store/tree/tables.h"

namespace cfsgate::store {

/// Its file is deleted with it. Views are for one thread each, and must end before advance().
class PastTree {
public:
    ~PastTree();
    PastTree(const PastTree&) = delete;
    PastTree& operator=(const PastTree&) = delete;

    /// A tree in a snapshot's place. `base`: none is the empty tree.
    static Result<std::unique_ptr<PastTree>> load(const PastSource& source,
                                                  const SnapshotFile* base);

    /// The tree after the record `at`, as the recovery planner finds it. `file`: a path to build it
    /// at, for move_to(); by default it has no name. Errors: NotFound if the history does not reach it.
    static Result<std::unique_ptr<PastTree>> rebuild(const PastSource& source, Sequence at,
                                                     const std::string& file = {});

    /// A tree of these entries, parents first. It cannot advance.
    static Result<std::unique_ptr<PastTree>> from_entries(const PastSource& source,
                                                          const TreeHead& head, Sequence at,
                                                          const std::vector<Entry>& entries);

    /// Goes on to the tree after the journal record `upto`. Errors: NotFound where records are
    /// missing; Corrupt.
    Status advance(Sequence upto, const ReplayWatch& watch = {});

    /// Its tree.mdb gets this path, in the place of what is there. The last call.
    Status move_to(const std::string& path);

    Result<std::unique_ptr<TreeReader>> read() const;
    Sequence at() const { return at_; }

private:
    explicit PastTree(PastSource source) : source_(std::move(source)) {}
    static Result<std::unique_ptr<PastTree>> create(const PastSource& source,
                                                    const std::string& file);
    Status replay(const JournalSurvey& journal, Sequence upto, const ReplayWatch& watch);

    PastSource source_;
    std::string file_;  ///< empty if the file is unnamed
    UniqueFd unnamed_;
    std::unique_ptr<lmdb::Environment> environment_;
    Sequence at_;
};

/// PastTree::rebuild(), repeated if a purge or a deletion changes the files meanwhile.
Result<std::unique_ptr<PastTree>> make_past_tree(const PastSource& source, Sequence at);

}  // namespace cfsgate::store
