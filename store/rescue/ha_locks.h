// SPDX-License-Identifier: Apache-2.0
// Keeps a cluster's HA locks through a rollback.
//
// An HA service renews its lock every few seconds, and does not create it again if it is gone. The
// watchdog then resets its node. A state that replaces those of running nodes therefore needs their
// present locks, and not those of its own time.
#pragma once

#include "store/base/result.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::store {

/// Replaces the HA locks of `tree` with those of `present`, each with its holder and time. The tree's
/// version does not change, so its lineage stays valid.
/// Errors: NoSpace, if the tree has too few files to provide inode numbers; it is then unchanged.
Status carry_over_ha_locks(const MemoryTree& present, MemoryTree& tree);

}  // namespace cfsgate::store
