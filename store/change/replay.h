// SPDX-License-Identifier: Apache-2.0
// Repeats what the journal says: for the start of a store, for its past, and for a repair.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "store/change/record.h"
#include "store/tree/tables.h"

namespace cfsgate::store {

/// Applies a journal record to the tree that it was made on. Returns the entry that it was about;
/// none for a takeover. Errors: Corrupt, BadMessage: it does not belong there.
Result<std::optional<InodeNumber>> replay_record(WritableTree& tree, std::string_view payload);
/// The same for a decoded operation. A record that does not apply leaves the tree unchanged.
Result<InodeNumber> replay_operation(WritableTree& tree, const JournalRecord& record);
/// replay_record() of the record after tree.journal(), which it advances. Errors: Corrupt, NoSpace.
Result<std::optional<InodeNumber>> replay_next(WritableTree& tree, std::string_view payload);

/// Applies records to a tree in LMDB, and commits them. Threads: one.
class Replay {
public:
    using OpenTree = std::function<Result<std::unique_ptr<TreeWriter>>()>;
    enum class Commits : std::uint8_t {
        Once,   ///< at the end: until then the tree in the file is as it was
        Often,  ///< a transaction does not reuse the pages that it has freed itself
    };

    /// `bytes_max`: of records in one transaction, with Commits::Often.
    static Result<Replay> begin(OpenTree open, Commits commits,
                                std::uint64_t bytes_max = 64ULL << 20);

    /// The record after tree().journal(). Errors: those of replay_next() and of a commit. No call may
    /// follow an error, except count().
    Status add(std::string_view payload);
    /// Commits the rest. The last call.
    Status finish();

    const TreeReader& tree() const { return *tree_; }
    std::uint64_t count() const { return count_; }

private:
    Replay(OpenTree open, Commits commits, std::uint64_t bytes_max)
        : open_(std::move(open)), commits_(commits), bytes_max_(bytes_max) {}
    Status commit();

    OpenTree open_;
    Commits commits_;
    std::uint64_t bytes_max_;
    std::unique_ptr<TreeWriter> tree_;
    std::uint64_t count_ = 0;
    std::uint64_t uncommitted_ = 0;
    std::uint64_t uncommitted_bytes_ = 0;
};

}  // namespace cfsgate::store
