// SPDX-License-Identifier: Apache-2.0
// Printing, for all commands. The names of a tree may hold any byte, and a terminal takes some of them for
// commands: a file name could clear the screen, or show another text than its own.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "store/base/display.h"
#include "store/base/json.h"
#include "store/base/quoting.h"

namespace cfsgate::clients {

/// "-" for an empty text.
std::string or_dash(std::string text);

/// To stdout: one line of text, made printable.
void print_line(std::string_view text);

/// To stdout, for programs: the exact text of each name, with escapes of JSON where printable() has its
/// own. What is no UTF-8 shows as U+FFFD.
void print_json(const nlohmann::json& answer);

}  // namespace cfsgate::clients
