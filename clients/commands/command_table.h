// SPDX-License-Identifier: Apache-2.0
// The command table: which commands exist, where help lists them, and how a name is looked up.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

/// An object of this type at namespace scope adds its command to the table.
struct DeclaredCommand : Command {
    explicit DeclaredCommand(Command command);
};

/// In the order of help; the hidden ones come last.
const std::vector<const Command*>& all_commands();

/// Whether `word` is the first word of a two-word command.
bool is_command_group(std::string_view word);

/// Looks a command up by its name or its alias. Null if there is none.
const Command* find_command(std::string_view name);

/// Returns the exit code. An Error of the command is printed, and gives kFailed.
int run_command(const Command& command, const Arguments& arguments);
/// The listed commands and groups that an unknown `name` most resembles. Empty if none is close.
std::vector<std::string> similar_commands(std::string_view name);

/// `cfsgate --help`
std::string overview_help();
/// `cfsgate cluster --help`
std::string group_help(const std::string& group);
/// `cfsgate --help-json`, the input of scripts/man_pages.py. Not a stable interface.
std::string help_json();

}  // namespace cfsgate::clients
