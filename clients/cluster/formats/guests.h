// SPDX-License-Identifier: Apache-2.0
// Guests in a tree that no daemon serves. No I/O.
#pragma once

#include <string>
#include <vector>

#include "store/pve/guest_config.h"

namespace cfsgate::store {
class MemoryTree;
}

namespace cfsgate::clients {

using pve::Guest;

/// The guests in nodes/NODE, with their firewall rules.
std::vector<Guest> guests_in(const store::MemoryTree& tree, const std::string& node);
/// Sorted; none if the directory is missing.
std::vector<std::string> names_below(const store::MemoryTree& tree, const std::string& path);
/// Empty if the file is missing.
std::string text_in(const store::MemoryTree& tree, const std::string& path);

/// "100, 101".
std::string ids_of(const std::vector<Guest>& guests);

}  // namespace cfsgate::clients
