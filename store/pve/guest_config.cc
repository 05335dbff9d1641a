// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_config.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

bool starts_with_lower_case(std::string_view text) {
    return !text.empty() && text[0] >= 'a' && text[0] <= 'z';
}

bool consists_of(std::string_view text, std::string_view besides_letters) {
    return std::all_of(text.begin(), text.end(), [&](char letter) {
        return (letter >= 'a' && letter <= 'z') ||
               besides_letters.find(letter) != std::string_view::npos;
    });
}

std::optional<GuestSection> parse_guest_header(std::string_view line, bool is_container) {
    using Kind = GuestSection::Kind;
    if (!line.starts_with('[') || trim(line).find(']') != trim(line).size() - 1) return {};
    const std::string_view name = line.substr(1, line.find(']') - 1);
    const std::string lower = to_lower(name);
    if (lower == (is_container ? "pve:pending" : "pending")) {
        return GuestSection{Kind::Pending, name, {}};
    }
    if (lower.size() >= 2 && starts_with_lower_case(lower) && consists_of(lower, "0123456789_-")) {
        return GuestSection{Kind::Snapshot, name, {}};
    }
    // In a container's configuration, any other header is an invalid line that ends no section.
    if (is_container) return {};
    const bool is_special = lower == "special:cloudinit" || lower == "special:fleecing";
    return GuestSection{is_special ? Kind::Special : Kind::Unknown, name, {}};
}

std::optional<GuestSection::Setting> parse_guest_setting(std::string_view line, bool is_container) {
    const bool is_raw = is_container && line.starts_with("lxc.");
    const std::size_t separator = line.find_first_of(is_raw ? ":=" : ":");
    if (separator == std::string_view::npos) return {};
    const std::string_view key = line.substr(0, separator);
    const std::string_view value = trim(line.substr(separator + 1));
    if (is_raw) return GuestSection::Setting{trim(key), value};
    const std::string_view stem = key.substr(0, key.find_last_not_of("0123456789") + 1);
    if (!starts_with_lower_case(stem) || !consists_of(stem, is_container ? "_" : "_-")) return {};
    return GuestSection::Setting{key, value};
}

}  // namespace

std::string Guest::path_on(std::string_view node) const {
    return "nodes/" + std::string(node) + "/" + folder + "/" + id + ".conf";
}

GuestConfig parse_guest_config(const Guest& guest) {
    GuestConfig config;
    config.sections.emplace_back();
    for (const std::string_view line : split_lines(guest.configuration)) {
        if (trim(line).empty() || line.starts_with('#')) continue;
        if (auto section = parse_guest_header(line, guest.is_container())) {
            config.sections.push_back(std::move(*section));
        } else if (const auto setting = parse_guest_setting(line, guest.is_container())) {
            if (!setting->value.empty()) config.sections.back().settings.push_back(*setting);
        } else {
            config.ignored.push_back(line);
        }
    }
    return config;
}

}  // namespace cfsgate::pve
