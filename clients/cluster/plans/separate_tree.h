// SPDX-License-Identifier: Apache-2.0
// One node's part of a cluster's tree. No I/O.
#pragma once

#include <string>

#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

/// Keeps the node's guests, storages, users and settings. Deletes the other nodes' directories, the
/// references to them and their guests, and the cluster's keys, certificates and corosync.conf. A
/// file that cannot be edited safely keeps its references, which are harmless on a standalone host.
void separate_tree(store::MemoryTree& tree, const std::string& node);

}  // namespace cfsgate::clients
