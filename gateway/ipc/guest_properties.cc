// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/guest_properties.h"

#include "replication/values/text.h"
#include "store/base/text.h"

namespace cfsgate::gateway::ipc {
namespace {

constexpr std::string_view kBlanks = " \t\v\f\r";

/// Without blanks at both ends; of nothing but blanks the last one stays, as the original has it.
std::string_view trimmed(std::string_view value) {
    const std::string_view text = trim(value, kBlanks);
    return text.empty() ? value.substr(value.size() - 1) : text;
}

std::optional<std::string_view> value_in(std::string_view line, std::string_view name) {
    if (line.size() < name.size() + 2 || !line.starts_with(name) || line[name.size()] != ':') {
        return {};
    }
    const std::string_view value = trimmed(line.substr(name.size() + 1));
    const std::string_view text = value.substr(0, value.find('\0'));
    if (text.empty()) return {};
    return text;
}

}  // namespace

std::vector<std::optional<std::string_view>> find_properties(
    std::string_view config, const std::vector<std::string_view>& names) {
    std::vector<std::optional<std::string_view>> found(names.size());
    while (!config.empty() && config.front() != '[') {
        const std::string_view line = take_until(config, '\n');
        for (std::size_t i = 0; i < names.size(); ++i) {
            if (const auto value = value_in(line, names[i])) found[i] = value;
        }
    }
    return found;
}

std::string properties_to_json(std::string_view config,
                               const std::vector<std::string_view>& names) {
    const auto values = find_properties(config, names);
    std::string text;
    for (std::size_t i = 0; i < names.size(); ++i) {
        if (!values[i]) continue;
        text += text.empty() ? "{" : ",";
        text +=
            replication::to_json_string(names[i]) + ": " + replication::to_json_string(*values[i]);
    }
    return text.empty() ? text : text + "}";
}

}  // namespace cfsgate::gateway::ipc
