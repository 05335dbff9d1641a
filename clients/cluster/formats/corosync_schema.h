// SPDX-License-Identifier: Apache-2.0
// The sections and keys of corosync.conf(5), votequorum(5) and corosync-qdevice(8).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cfsgate::clients {

enum class SettingType : std::uint8_t {
    Text,    ///< free text, or a value that `corosync -t` validates
    Number,  ///< a decimal integer that is not negative
    Choice,  ///< one of `choices`
};

struct SettingRule {
    SettingType type = SettingType::Text;
    std::string_view choices;  ///< separated by spaces
};

/// `path` names a section and its parents, as in "totem.interface".
bool is_corosync_section(std::string_view path);
/// Empty if corosync does not read `key` in the section at `path`.
std::optional<SettingRule> corosync_setting(std::string_view path, std::string_view key);
/// Whether `value` satisfies `rule`.
bool satisfies(const SettingRule& rule, std::string_view value);

}  // namespace cfsgate::clients
