// SPDX-License-Identifier: Apache-2.0
// The cluster file system of a simulated host.
#pragma once

#include <string>

#include "clients/cluster/node/tree_files.h"
#include "store/tree/memory_tree.h"
#include "tests/cluster_simulation/session.h"

namespace cfsgate::clients::simulation {

/// As the daemon of the process's host serves it. Each write is a change that a fault can hit.
TreeFiles memory_tree(Process& process);

/// Also creates the file's directories.
void put_file(TreeEntries& entries, const std::string& path, const std::string& content);

store::MemoryTree to_store_tree(const TreeEntries& entries);
TreeEntries from_store_tree(const store::MemoryTree& tree);

}  // namespace cfsgate::clients::simulation
