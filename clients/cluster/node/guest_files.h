// SPDX-License-Identifier: Apache-2.0
// Reads guests and the files that refer to them.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"
#include "store/pve/file_table.h"

namespace cfsgate::clients {

/// The names of the files, or of the subdirectories, in a directory. None if it is missing.
Result<std::vector<std::string>> file_names_in(const TreeFiles& tree, const std::string& directory);
Result<std::vector<std::string>> directory_names_in(const TreeFiles& tree,
                                                    const std::string& directory);

/// The guests in nodes/NODE, with their firewall rules.
Result<std::vector<Guest>> look_at_guests(const TreeFiles& tree, const std::string& node);

/// The files that can refer to the node or its guests, and the SDN lock token.
/// Omits files that are missing or empty.
Result<pve::Files> read_referring_files(const TreeFiles& tree, const std::string& node);

/// Whether the guest is running on this host, judged by the files that Proxmox VE creates for it.
bool runs_here(const Guest& guest);

}  // namespace cfsgate::clients
