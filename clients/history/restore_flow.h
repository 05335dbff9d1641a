// SPDX-License-Identifier: Apache-2.0
// What `restore` and `undo` share: show the plan, ask, lock the guests, and restore.
#pragma once

#include <string>

#include "clients/arguments.h"
#include "gateway/control/requests.h"

namespace cfsgate::clients {

inline constexpr Option kForceRestore{
    .name = "force",
    .help = "also delete running, locked or HA-managed guests, or change their disks"};
inline constexpr Option kRestoreWithoutAsking{.name = "yes,y",
                                              .help = "do not ask for confirmation on a terminal"};

/// Reads --dry-run and the options above into `request`. `operand`: its path as typed, or empty.
/// Prints the result and returns the exit code.
int run_restore_request(const Arguments& arguments, requests::Restore request,
                        const std::string& operand);

}  // namespace cfsgate::clients
