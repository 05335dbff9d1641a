// SPDX-License-Identifier: Apache-2.0
// Finds the files that still mention a node after it is renamed or removed. No I/O.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/plan.h"
#include "store/pve/file_table.h"

namespace cfsgate::clients {

/// The files as the plan would leave them. Absolute paths are files
/// of this host, and the others are in the cluster file system.
pve::Files files_after(pve::Files files, const Plan& plan);

/// The paths of the files whose path or content has `node` as a whole word, and not as a part of
/// one of the names `others`.
std::vector<std::string> files_mentioning(const pve::Files& files, const std::string& node,
                                          const std::vector<std::string>& others);

}  // namespace cfsgate::clients
