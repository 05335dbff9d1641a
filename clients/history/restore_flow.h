// SPDX-License-Identifier: Apache-2.0
// What `restore` and `undo` share: show the plan, ask, lock the guests, and restore.
#pragma once

#include <string>
#include <vector>

#include "clients/arguments.h"
#include "gateway/control/requests.h"
#include "store/base/json.h"

namespace cfsgate::clients {

inline constexpr Option kForceRestore{
    .name = "force",
    .help = "also delete running, locked or HA-managed guests, or change their disks"};
inline constexpr Option kRestoreWithoutAsking{.name = "yes,y",
                                              .help = "do not ask for confirmation on a terminal"};

/// One line for each guest in a response that needs attention.
std::vector<std::string> guest_lines(const nlohmann::json& answer);
/// Adds them to the response, and warns unless the output is JSON.
void report_locks_not_taken(const Arguments& arguments, const std::vector<std::string>& lines,
                            nlohmann::json& answer);

/// Reads --dry-run and the options above into `request`. `operand`: its path as typed, or empty.
/// Prints the result and returns the exit code.
int run_restore_request(const Arguments& arguments, requests::Restore request,
                        const std::string& operand);

}  // namespace cfsgate::clients
