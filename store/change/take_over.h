// SPDX-License-Identifier: Apache-2.0
// Taking over another member's tree: what of it differs from the one here, and the change itself.
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "store/change/record.h"
#include "store/change/takeover_types.h"
#include "store/model/index.h"
#include "store/tree/digest_cache.h"

namespace cfsgate::store {

/// One inode before and after; never the same in both. Content is borrowed from the takeover.
struct TakeoverStep {
    std::optional<Inode> before;
    std::optional<Inode> after;
    std::string_view content;
    bool same_content = false;  ///< the file is there before and after, with these bytes

    bool is_same_kind() const { return before && after && before->type == after->type; }
};

struct TakeoverPlan {
    TreeHead head;  ///< afterwards
    std::map<InodeNumber, TakeoverStep> steps;

    std::vector<InodeNumber> inodes() const;
    /// Hashes all the content, which is as much work as to store it.
    std::vector<DigestCache::NewDigest> digests() const;
};

/// `index`: what the result should have, for files without bytes (see entry_as_stored()): an update
/// cannot say that a file has none, but its digest tells. Null: the entries say it themselves.
/// Errors: BadMessage for entries that cannot be; Corrupt, InputOutput.
Result<TakeoverPlan> plan_takeover(const ReadView& tree, const std::vector<InodeNumber>& removed,
                                   const std::vector<Entry>& entries, const Index* index);

/// Errors: BadMessage where the result is no tree. After an error the transaction must be dropped.
Status apply_takeover(WritableTree& tree, const TakeoverPlan& plan);

/// The lost entries and the changes. `before`: the tree as it was. `common`: as in Takeover.
Result<TakeoverReport> report_takeover(const ReadView& before, const TakeoverPlan& plan,
                                       Version common);

/// Tells the observer what vanishes.
Status observe_takeover(const ReadView& before, const TakeoverPlan& plan,
                        const RemovalObserver& observer);

/// The journal record, encoded; `record` has its time, `from` and `index`.
std::string record_takeover(const TakeoverPlan& plan, TakeoverRecord record);

/// Repeats what a journal record says. Errors: Corrupt where it does not give the tree of that time.
Status replay_takeover(WritableTree& tree, const TakeoverRecord& record);

}  // namespace cfsgate::store
