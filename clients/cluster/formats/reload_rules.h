// SPDX-License-Identifier: Apache-2.0
// What a running corosync does with another corosync.conf.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

/// Why corosync would refuse the change from one text to the other while it runs, or take it and not do it: a line
/// for each reason.
std::vector<std::string> impossible_changes(std::string_view before, std::string_view after);

}  // namespace cfsgate::clients
