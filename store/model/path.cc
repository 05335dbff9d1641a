// SPDX-License-Identifier: Apache-2.0
#include "store/model/path.h"

#include <algorithm>
#include <array>

#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate {
namespace {

std::string_view without_leading_slashes(std::string_view path) {
    path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
    return path;
}

std::string_view without_trailing_slashes(std::string_view path) {
    const auto last = path.find_last_not_of('/');
    return last == std::string_view::npos ? std::string_view() : path.substr(0, last + 1);
}

/// A decimal number without sign or leading zero, 1..4294967295.
std::optional<std::uint32_t> parse_vmid(std::string_view text) {
    if (!is_digits(text) || text.front() == '0') return std::nullopt;
    return parse_number<std::uint32_t>(text);
}

std::optional<GuestType> parse_guest_directory(std::string_view name) {
    for (const GuestType type : {GuestType::Qemu, GuestType::OpenVz, GuestType::Lxc}) {
        if (name == guest_directory(type)) return type;
    }
    return std::nullopt;
}

}  // namespace

std::string_view take_component(std::string_view& rest) {
    rest = without_leading_slashes(rest);
    return take_until(rest, '/');
}

SplitPath split_path(std::string_view path) {
    path = without_trailing_slashes(path);
    if (path.empty()) return {".", "."};
    const auto slash = path.rfind('/');
    if (slash == std::string_view::npos) return {".", path};
    const auto directory = without_trailing_slashes(path.substr(0, slash));
    return {directory.empty() ? path.substr(0, 1) : directory, path.substr(slash + 1)};
}

std::vector<std::string_view> path_components(std::string_view path) {
    if (path == ".") return {};
    return split_words(path, "/");
}

std::string join_path(std::string_view directory, std::string_view name) {
    std::string path;
    path.reserve(directory.size() + 1 + name.size());
    path.append(directory);
    if (!path.empty()) path.push_back('/');
    path.append(name);
    return path;
}

bool is_private_path(std::string_view path) {
    const auto first = take_component(path);
    if (first != "nodes") return first == "priv";
    take_component(path);  // the node
    return take_component(path) == "priv";
}

bool is_below_lock_directory(std::string_view path) {
    constexpr std::string_view kPrefix = "priv/lock/";
    path = without_leading_slashes(path);
    return path.starts_with(kPrefix) && path.size() > kPrefix.size();
}

bool is_lock_path(std::string_view path) { return split_path(path).directory == "priv/lock"; }

std::string_view to_string(GuestType type) {
    switch (type) {
        case GuestType::Qemu: return "qemu";
        case GuestType::OpenVz: return "openvz";
        case GuestType::Lxc: return "lxc";
    }
    return {};
}

std::string_view guest_directory(GuestType type) {
    return type == GuestType::Qemu ? "qemu-server" : to_string(type);
}

std::optional<GuestPath> parse_guest_path(std::string_view path) {
    auto [directory, name] = split_path(path);
    if (take_until(directory, '/') != "nodes") return std::nullopt;
    const auto node = take_until(directory, '/');
    const auto type = parse_guest_directory(directory);
    const auto vmid = parse_guest_file_name(name);
    if (!is_valid_node_name(node) || !type || !vmid) return std::nullopt;
    return GuestPath{node, *type, *vmid};
}

std::optional<std::uint32_t> parse_guest_file_name(std::string_view name) {
    constexpr std::string_view kSuffix = ".conf";
    if (!name.ends_with(kSuffix)) return std::nullopt;
    name.remove_suffix(kSuffix.size());
    return parse_vmid(name);
}

bool is_within(std::string_view path, std::string_view directory) {
    if (directory.empty() || path == directory) return true;
    return path.starts_with(directory) && path[directory.size()] == '/';
}

std::string normalized_path(std::string_view path) {
    if (path == ".") return "";
    std::string result;
    result.reserve(path.size());
    for (auto name = take_component(path); !name.empty(); name = take_component(path)) {
        if (!result.empty()) result += '/';
        result += name;
    }
    return result;
}

bool is_temporary_name(std::string_view name) {
    constexpr std::string_view kMark = ".tmp.";
    const auto mark = name.rfind(kMark);
    if (mark == 0 || mark == std::string_view::npos) return false;
    return is_digits(name.substr(mark + kMark.size()));
}

bool is_valid_node_name(std::string_view name) {
    if (name.empty() || name.front() == '-' || name.back() == '-') return false;
    return std::all_of(name.begin(), name.end(),
                       [](char c) { return is_letter(c) || is_digit(c) || c == '-'; });
}

bool is_action_script_name(std::string_view name) {
    constexpr std::array<std::string_view, 6> kActions{"mount", "umount",   "start",
                                                       "stop",  "premount", "postumount"};
    const auto dot = name.find('.');
    if (dot == std::string_view::npos) return false;
    const auto container = name.substr(0, dot);
    const bool is_number = !container.empty() && container.front() != '0' &&
                           std::all_of(container.begin(), container.end(), is_digit);
    if (container != "vps" && !is_number) return false;
    return std::find(kActions.begin(), kActions.end(), name.substr(dot + 1)) != kActions.end();
}

}  // namespace cfsgate
