// SPDX-License-Identifier: Apache-2.0
#include "clients/nfs/path.h"

#include <algorithm>

#include "store/base/text.h"
#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

std::vector<std::string> words_of(std::string_view path) {
    std::vector<std::string> words;
    for (const std::string_view word : path_components(path)) {
        if (word != ".") words.emplace_back(word);
    }
    return words;
}

/// "/etc/pve" or something below it.
bool is_below(std::string_view path, std::string_view top) {
    while (top.ends_with('/')) top.remove_suffix(1);
    return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

std::string_view below(std::string_view path, std::string_view top) {
    while (top.ends_with('/')) top.remove_suffix(1);
    return path.substr(top.size());
}

}  // namespace

Result<std::vector<std::string>> split_path(std::string_view path) {
    if (path.size() > limits::kPathBytesMax)
        return fail(Errno::NameTooLong, "the path is too long");
    auto words = words_of(path);
    if (std::find(words.begin(), words.end(), "..") != words.end()) {
        return fail(Errno::Invalid, "'..' is not allowed in a path");
    }
    return words;
}

Result<LinkTarget> split_link(std::string_view target, std::string_view export_path) {
    const bool absolute = target.starts_with('/');
    if (absolute && !is_below(target, export_path)) {
        return fail(Errno::NotFound,
                    "the symbolic link points outside the export, to " + std::string(target));
    }
    return LinkTarget{absolute, words_of(absolute ? below(target, export_path) : target)};
}

std::string inside_export(const std::string& operand, const std::string& export_path) {
    if (!is_below(operand, export_path)) return operand;
    const std::string_view rest = below(operand, export_path);
    return std::string(rest.substr(std::min(rest.find_first_not_of('/'), rest.size())));
}

std::string temporary_path(const std::string& path, std::uint32_t number) {
    // Decimal, so that history and mirrors recognize it; see is_temporary_name().
    const std::string suffix = ".tmp." + std::to_string(number);
    const std::string whole = path.substr(0, path.find_last_not_of('/') + 1);
    const std::size_t name = whole.rfind('/') + 1;
    const std::size_t kept = limits::kNameBytesMax - suffix.size();
    return whole.substr(0, name) + whole.substr(name, kept) + suffix;
}

}  // namespace cfsgate::clients
