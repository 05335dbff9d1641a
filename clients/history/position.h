// SPDX-License-Identifier: Apache-2.0
// Positions as people type them: a version, a journal record, a snapshot or a time.
#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/arguments.h"
#include "clients/instance/tree_path.h"
#include "store/base/result.h"

namespace cfsgate::clients {

inline constexpr const char* kPositionHelp =
    "POSITION is a version (17), a journal record (#230), a snapshot name, or a time such as "
    "'2026-01-31 13:45', yesterday or 2h.";

/// The position in the daemon's syntax. A snapshot takes precedence over a time of the same
/// spelling. Errors: Invalid for a time in the future, and for text that can be neither.
Result<std::string> daemon_position(const Arguments& arguments, const std::string& text);

/// tree_path_at() with daemon_position(). The position is empty if the operand has none.
Result<PathAt> resolve_path_at(const Arguments& arguments, const std::string& operand);

/// A result of daemon_position() as people would type it.
std::string position_label(const std::string& position);

/// Leaves `target` unchanged if the option is missing or empty. Errors: Invalid.
Status read_time_option(const Arguments& arguments, const Option& option, std::uint32_t& target);

}  // namespace cfsgate::clients
