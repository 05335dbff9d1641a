// SPDX-License-Identifier: Apache-2.0
// Guests in a tree that no daemon serves. No I/O.
#pragma once

#include <string>
#include <vector>

#include "store/pve/guest_config.h"

namespace cfsgate::store {
struct SavedTree;
}

namespace cfsgate::clients {

using pve::Guest;

/// The guests in nodes/NODE, with their firewall rules.
std::vector<Guest> guests_in(const store::SavedTree& tree, const std::string& node);
/// Empty if the file is missing.
std::string text_in(const store::SavedTree& tree, const std::string& path);

/// "100, 101".
std::string ids_of(const std::vector<Guest>& guests);

}  // namespace cfsgate::clients
