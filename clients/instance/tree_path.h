// SPDX-License-Identifier: Apache-2.0
// Converts PATH operands to paths relative to the root of the cluster file system. Nothing here
// accesses the mount, which may be hung.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "clients/cli/arguments.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {

/// Whether the first component is "." or "..".
bool starts_with_dots(std::string_view operand);

/// Returns `path` without the leading components `mount`, or nothing if it is outside the mount.
std::optional<std::string> path_below(std::string_view mount, std::string_view path);

/// Resolves the leading "." and ".." components of `operand` against the absolute path `directory`.
/// A later ".." is kept for the daemon to reject, because it could follow a symbolic link.
std::string resolve_leading_dots(std::string_view directory, std::string_view operand);

/// Accepts an absolute path below the mount point and, if the working directory is inside the mount,
/// a path that starts with "." or "..". Any other path is relative to the root.
std::string tree_path(const Arguments& arguments, const std::string& operand);

struct PathAt {
    std::string path;
    std::string position;  ///< empty if the operand has none
};
/// Splits "a/b@17" at the last '@' that no slash follows.
PathAt split_position(std::string_view operand);
/// Splits the operand, then applies tree_path() to its path.
PathAt tree_path_at(const Arguments& arguments, const std::string& operand);

/// Text to append to a "not found" error if `operand` was probably meant relative to the working
/// directory; otherwise empty.
std::string relative_path_hint(const Arguments& arguments, const std::string& operand);
/// Appends that hint to a NotFound error.
Answer with_path_hint(const Arguments& arguments, const std::string& operand, Answer answer);

/// Returns an error if only the source of a move is relative to the working directory. In priv/,
/// `mv ./new token` would otherwise move a secret to `root`, which others can read.
std::optional<AskError> ambiguous_target(const Arguments& arguments, const std::string& root);

}  // namespace cfsgate::clients
