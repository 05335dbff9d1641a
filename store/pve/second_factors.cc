// SPDX-License-Identifier: Apache-2.0
#include "store/pve/second_factors.h"

#include "store/base/json.h"
#include "store/pve/text.h"

namespace cfsgate::pve {

std::vector<EnabledUser> enabled_users(std::string_view user_config) {
    constexpr std::size_t kKeysField = 8;
    std::vector<EnabledUser> users;
    for (const std::string_view line : split_lines(user_config)) {
        const auto fields = split_fields(line, ':');
        if (fields.size() < 3 || trim(fields[0]) != "user") continue;
        const std::string_view flag = trim(fields[2]);
        if (flag.empty() || flag == "0") continue;
        const std::string_view keys = fields.size() > kKeysField ? trim(fields[kKeysField]) : "";
        users.push_back(
            {std::string(trim(fields[1])), flag, keys == "x" || keys.starts_with("x!")});
    }
    return users;
}

std::set<std::string> users_with_factors(std::string_view factor_config) {
    std::set<std::string> names;
    const auto config = nlohmann::json::parse(factor_config, nullptr, false);
    const auto users = config.find("users");
    if (users == config.end() || !users->is_object()) return names;
    for (const auto& [name, factors] : users->items()) {
        for (const char* const kind : {"totp", "u2f", "webauthn", "yubico", "recovery"}) {
            const auto found = factors.find(kind);
            if (found != factors.end() && !found->empty()) names.insert(name);
        }
    }
    return names;
}

std::set<std::string> users_with_passwords(std::string_view password_config) {
    std::set<std::string> users;
    for (const std::string_view line : split_lines(password_config)) {
        const auto fields = split_fields(line, ':');
        if (fields.size() > 2) users.insert(std::string(fields[0]) + "@pve");
    }
    return users;
}

}  // namespace cfsgate::pve
