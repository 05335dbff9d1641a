// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace cfsgate::store {

/// Quotes the last argument of an advised command, after "--" if it would be taken for an option.
std::string shell_operand(const std::string& word);

/// The shell command that restores `path` from `snapshot`. An empty path is the whole file system.
std::string undo_command(const std::string& path, const std::string& snapshot);

}  // namespace cfsgate::store
