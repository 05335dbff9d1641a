// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/tree_path.h"

#include <filesystem>
#include <system_error>

#include "store/base/quoting.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

/// Also works in a deleted directory, which is a likely place to run `restore` from.
std::string working_directory() {
    std::error_code error;
    std::string directory = std::filesystem::current_path(error);
    if (!error) return directory;
    constexpr std::string_view kDeleted = " (deleted)";
    directory = std::filesystem::read_symlink("/proc/self/cwd", error);
    if (directory.ends_with(kDeleted)) directory.resize(directory.size() - kDeleted.size());
    return directory;
}

/// Tries the mount point as configured, then with symbolic links in its parent resolved.
std::optional<std::string> path_in_mount(const Arguments& arguments, std::string_view path) {
    namespace fs = std::filesystem;
    std::error_code error;
    fs::path mount = fs::absolute(arguments.mount, error).lexically_normal();
    if (error) return {};
    if (!mount.has_filename()) mount = mount.parent_path();
    if (auto below = path_below(mount.native(), path)) return below;
    const fs::path parent = fs::canonical(mount.parent_path(), error);
    if (error) return {};
    return path_below((parent / mount.filename()).native(), path);
}

}  // namespace

bool starts_with_dots(std::string_view operand) {
    const std::string_view first = operand.substr(0, operand.find('/'));
    return first == "." || first == "..";
}

std::optional<std::string> path_below(std::string_view mount, std::string_view path) {
    if (!path.starts_with('/')) return {};
    for (const std::string_view component : path_components(mount)) {
        if (take_component(path) != component) return {};
    }
    while (path.starts_with('/')) path.remove_prefix(1);
    return std::string(path);
}

std::string resolve_leading_dots(std::string_view directory, std::string_view operand) {
    while (starts_with_dots(operand)) {
        if (take_component(operand) == "..") directory = directory.substr(0, directory.rfind('/'));
        while (operand.starts_with('/')) operand.remove_prefix(1);
    }
    return std::string(directory) + (operand.empty() ? "" : "/") + std::string(operand);
}

std::string tree_path(const Arguments& arguments, const std::string& operand) {
    if (operand.starts_with('/')) return path_in_mount(arguments, operand).value_or(operand);
    if (!starts_with_dots(operand)) return operand;
    const std::string directory = working_directory();
    if (!path_in_mount(arguments, directory)) return operand;
    // An operand that leaves the mount keeps its "..", which matches nothing.
    return path_in_mount(arguments, resolve_leading_dots(directory, operand)).value_or(operand);
}

PathAt split_position(std::string_view operand) {
    const std::size_t at = operand.rfind('@');
    if (at == std::string_view::npos || operand.find('/', at) != std::string_view::npos) {
        return {std::string(operand), ""};
    }
    return {std::string(operand.substr(0, at)), std::string(operand.substr(at + 1))};
}

PathAt tree_path_at(const Arguments& arguments, const std::string& operand) {
    PathAt split = split_position(operand);
    split.path = tree_path(arguments, split.path);
    return split;
}

std::string relative_path_hint(const Arguments& arguments, const std::string& operand) {
    if (operand.starts_with('/') || operand.starts_with('@') || starts_with_dots(operand))
        return "";
    if (path_in_mount(arguments, working_directory()).value_or("").empty()) return "";
    return "; for a path in the working directory, use " + shell_quote("./" + operand);
}

Answer with_path_hint(const Arguments& arguments, const std::string& operand, Answer answer) {
    if (answer.error.name == "NotFound")
        answer.error.text += relative_path_hint(arguments, operand);
    return answer;
}

std::optional<AskError> ambiguous_target(const Arguments& arguments, const std::string& root) {
    const std::string hint = relative_path_hint(arguments, arguments.operands[1]);
    if (!starts_with_dots(arguments.operands[0]) || hint.empty()) return {};
    return AskError{kUsage, "ambiguous target '" + arguments.operands[1] +
                                "': for a path in the root, begin it with " + root + hint};
}

}  // namespace cfsgate::clients
