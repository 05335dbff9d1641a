// SPDX-License-Identifier: Apache-2.0
// Predicts how a running corosync treats a changed corosync.conf.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

/// The reasons why corosync would reject the change, would accept it without applying it, or could
/// not restart with the result. corosync_lint.h covers text that is merely misread.
std::vector<std::string> impossible_changes(std::string_view before, std::string_view after);

/// Consequences of a possible change that are easy to overlook.
std::vector<std::string> reload_warnings(std::string_view before, std::string_view after);

}  // namespace cfsgate::clients
