// SPDX-License-Identifier: Apache-2.0
// Repairs the faults of a tree in memory, for recovery and repair.
#pragma once

#include <string>
#include <vector>

#include "store/recovery/finding.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::store {

/// The repairs of mend_tree().
struct Mending {
    struct TakenOut {
        std::string path;  ///< as far as it is known
        std::string why;
        Entry entry;
    };
    std::vector<TakenOut> taken_out;  ///< what has no place in the tree
    std::vector<Finding> changed;     ///< what is there under another name, or in another form

    bool nothing() const { return taken_out.empty() && changed.empty(); }
};

/// Makes of any entries a tree that the checker finds nothing wrong with, and keeps all it can:
/// - what hangs in nothing, or in a circle, is taken out, and so is a file that is too large;
/// - a name that cannot be becomes `inode-NUMBER`;
/// - of two entries with one name, or two configurations of one guest, the newer one keeps it; the
///   other becomes `NAME.duplicate-NUMBER` in the same directory, so that nobody new may read it;
/// - a directory loses its content; the tree's version is at least that of its entries.
/// A tree that is well stays as it is.
Mending mend_tree(MemoryTree& tree);

}  // namespace cfsgate::store
