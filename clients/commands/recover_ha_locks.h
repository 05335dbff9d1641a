// SPDX-License-Identifier: Apache-2.0
// What `recover --authoritative` does about the HA services that run on the other nodes.
#pragma once

#include <optional>
#include <string>

#include "clients/cli/arguments.h"
#include "store/files/directory_lock.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

/// Gives `tree` the HA locks of the store that it is about to replace, and returns a note for the
/// administrator. Unless those are known to be the cluster's present locks, the note says to stop HA.
/// None if the cluster does not use HA.
std::optional<std::string> keep_ha_locks(const Arguments& arguments,
                                         const store::DirectoryLock& held, store::MemoryTree& tree);

}  // namespace cfsgate::clients
