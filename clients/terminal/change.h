// SPDX-License-Identifier: Apache-2.0
// A record of the history as people read it, for `log` and `watch`.
#pragma once

#include <string>

#include "gateway/api/responses_edits.h"

namespace cfsgate::clients {

/// Empty if it is unknown.
std::string count_text(const std::optional<std::uint64_t>& count);

/// The Proxmox VE user, else the user who logged in, else the process owner.
std::string author_name(const responses::Author& by);
/// The one who made it, such as "kim@pve, pvedaemon". Empty if this node does not know.
std::string who_text(const responses::Occurrence& change);
/// The path and the extent: "etc/x (12 bytes at 0, the whole content)".
std::string change_text(const responses::Record& record);

}  // namespace cfsgate::clients
