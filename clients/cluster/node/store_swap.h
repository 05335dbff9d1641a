// SPDX-License-Identifier: Apache-2.0
// A node that joins begins with an empty store, and gets the cluster's tree. The store that it had is
// kept, can be read with `--state`, and can come back.
#pragma once

#include <string>

#include "clients/cli/arguments.h"
#include "clients/cluster/model/cluster_state.h"
#include "store/base/result.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

/// The daemon must not run. Returns the name of the directory that has the old store, normally
/// `backup`; empty where there was none, or an empty one. Errors: Busy, and what the system says.
Result<std::string> empty_store(const Arguments& arguments, const std::string& backup);

/// The tree of a daemon that does not run; an empty one if it has no store yet. Errors: Busy, if a process has the
/// store; Invalid for a config.db that the daemon has not read yet; what the system says.
Result<store::MemoryTree> read_own_tree(const Arguments& arguments);

/// The daemon must not run. Makes a store of this node's part of the tree (separate_tree.h), and keeps the old
/// one; its folder's name is returned. Errors: Busy, and what the system says.
Result<std::string> separate_store(const Arguments& arguments, const std::string& node,
                                   const std::string& aside);
/// Deletes the store that separate_store() has kept, and every other state that was set aside.
Status forget_stores(const Arguments& arguments);
StateCopies find_state_copies(const Arguments& arguments);
/// Whether separate_store() has kept a store, so that leaving is not done yet.
bool has_left_store(const Arguments& arguments);

/// The daemon must not run. Puts the store in that folder back, an empty one where the name is empty;
/// the present one is kept in its turn.
Status restore_store(const Arguments& arguments, const std::string& folder);

}  // namespace cfsgate::clients
