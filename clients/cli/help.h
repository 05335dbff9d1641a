// SPDX-License-Identifier: Apache-2.0
// Renders one command as help text, and as JSON for the generated manual.
#pragma once

#include <string>
#include <string_view>

#include "clients/cli/arguments.h"
#include "store/base/json.h"

namespace cfsgate::clients {

/// `cfsgate restore --help`
std::string command_help(const Command& command);
nlohmann::json command_json(const Command& command, std::string_view section);

}  // namespace cfsgate::clients
