// SPDX-License-Identifier: Apache-2.0
// The input and the report of a takeover. Plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/ids.h"
#include "store/change/apply.h"
#include "store/model/inode.h"

namespace cfsgate::store {

/// Another member's tree, as far as it may differ from the one here.
struct Takeover {
    std::vector<InodeNumber> removed;  ///< what is not there is no error
    /// Inserted, or put in the place of what has the same inode; in any order. The root's, if it is
    /// among them, says the head of the tree. If an inode is in both lists, `entries` wins.
    std::vector<Entry> entries;
    std::string index;  ///< encoded: what the result's must be, to the byte
    std::string from;   ///< whose tree it is, for the log and the journal
    /// The administrator has replaced the database, so what disappears is no mass deletion.
    bool is_requested = false;
    /// The last version that both trees passed through, if the other tree is known to have all of
    /// this one's configuration changes. No snapshot is needed then. 0: that is not known.
    Version common = {};
};

/// A takeover that is complete, and not published yet. It can still fail.
struct ImminentTakeover {
    Sequence sequence;                   ///< of its journal record
    Version ours;                        ///< of the tree that it replaces
    Version theirs;                      ///< of the new tree
    const std::vector<Change>& changes;  ///< as in TakeoverReport
};

/// The result of a takeover.
struct TakeoverReport {
    Sequence sequence;  ///< for sync()
    /// One or two of each inode; their version is that of the new tree.
    std::vector<Change> changes;
    struct Lost {
        std::string path;  ///< as it was
        std::string what;  ///< "removed", "replaced"
    };
    std::vector<Lost> lost;  ///< entries that are not in the new tree as they were; the first 1000
    std::uint64_t lost_total = 0;         ///< all of them
    bool has_lost_configuration = false;  ///< one of them is not runtime state
    /// Both trees have gone on from a common one, so what is lost is not just what others have
    /// changed meanwhile. Where it is false that is likely, and not certain: an entry that is gone
    /// leaves no trace of when it went.
    bool diverged = false;
    std::optional<std::string>
        snapshot;  ///< the file that holds the tree as it was, if configuration was lost
};

}  // namespace cfsgate::store
