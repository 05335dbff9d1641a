// SPDX-License-Identifier: Apache-2.0
// The file `purged`: whose content was taken out of the past. The records and snapshots themselves
// do not show it: where content was, zeros are, or what the entry has now.
//
// When another tree takes the place of the one here, an inode number can mean another file. So each number has the
// journal records between which it was purged.
//
// Text: "format 2", and lines of numbers: the first journal record, the one behind the last, and the inodes.
// Lines of "format 1" lack the first number, which is 0.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"
#include "store/files/layout.h"

namespace cfsgate::store {

class Purged {
public:
    /// Trees of the past, by their journal records.
    struct Span {
        Sequence from;
        Sequence upto;  ///< not included

        friend auto operator<=>(const Span&, const Span&) = default;
    };

    /// The content that `inode` had in these trees.
    void add(InodeNumber inode, Span span) {
        std::vector<Span>& spans = all_[inode];
        std::erase_if(spans, [&](const Span& known) {
            const bool meets = known.from <= span.upto && span.from <= known.upto;
            if (meets) span = {std::min(known.from, span.from), std::max(known.upto, span.upto)};
            return meets;
        });
        spans.push_back(span);
    }
    /// Whether what the tree at `at` says of the content is not true any more.
    bool has(InodeNumber inode, Sequence at) const {
        const auto found = all_.find(inode);
        return found != all_.end() &&
               std::any_of(found->second.begin(), found->second.end(),
                           [&](const Span& span) { return span.from <= at && at < span.upto; });
    }
    const std::map<InodeNumber, std::vector<Span>>& all() const { return all_; }

private:
    std::map<InodeNumber, std::vector<Span>> all_;
};

/// No file is nothing purged. Errors: Corrupt.
Result<Purged> read_purged(const std::string& directory);
/// Durable when it returns.
Status write_purged(const std::string& directory, const Purged& purged);

}  // namespace cfsgate::store
