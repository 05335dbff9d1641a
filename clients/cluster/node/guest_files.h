// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The guests in nodes/NODE, with their firewall rules.
Result<std::vector<Guest>> look_at_guests(const TreeFiles& tree, const std::string& node);

/// Whether the guest is running on this host, judged by the files that Proxmox VE creates for it.
bool runs_here(const Guest& guest);

}  // namespace cfsgate::clients
