// SPDX-License-Identifier: Apache-2.0
// One node's part of a cluster's tree. No I/O.
#pragma once

#include <string>

#include "store/rescue/saved_tree.h"

namespace cfsgate::clients {

/// Leaves what the node needs alone: its guests, storages, users and settings. The other nodes' directories, the
/// keys and certificates of the cluster and its corosync.conf go, and so do the names of other nodes in the files that
/// list some.
void separate_tree(store::SavedTree& tree, const std::string& node);

}  // namespace cfsgate::clients
