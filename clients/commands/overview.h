// SPDX-License-Identifier: Apache-2.0
// Renders the command table as help text, and as JSON for the generated manual.
#pragma once

#include <string>

namespace cfsgate::clients {

/// `cfsgate --help`
std::string overview_help();
/// `cfsgate cluster --help`
std::string group_help(const std::string& group);
/// `cfsgate --help-json`, the input of scripts/man_pages.py. Not a stable interface.
std::string help_json();

}  // namespace cfsgate::clients
