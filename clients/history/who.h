// SPDX-License-Identifier: Apache-2.0
// Who made a change. Each node knows that of those that it has taken in itself.
#pragma once

#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "gateway/api/responses_edits.h"

namespace cfsgate::clients {

inline constexpr Option kWho{
    .name = "who", .help = "query the other nodes over SSH for the authors of their changes"};

/// `path`: of the records; empty: everything. Asks the nodes that the changes came from, and completes the records. Returns why some stay as they are,
/// a line for each node.
std::vector<std::string> ask_who(const Arguments& arguments, const std::string& path,
                                 std::vector<responses::Record>& records);

}  // namespace cfsgate::clients
