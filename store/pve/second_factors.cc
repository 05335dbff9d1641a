// SPDX-License-Identifier: Apache-2.0
#include "store/pve/second_factors.h"

#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/pve/section_config.h"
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
    const auto config = parse_json(factor_config);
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

std::map<std::string, bool> enabled_logins(const LoginFiles& files, std::int64_t time) {
    std::set<std::string> with_secret = users_with_passwords(files.passwords);
    for (const std::string_view line : split_lines(files.tokens))
        with_secret.emplace(line.substr(0, line.find(' ')));
    std::set<std::string> valid;
    for (const std::string_view line : split_lines(files.users)) {
        // "user:NAME:ENABLED:EXPIRES:" or "token:USER!NAME:EXPIRES:"
        auto fields = split_fields(trim(line), ':');
        fields.resize(4);
        const bool is_user = fields[0] == "user";
        if (is_user ? fields[2].empty() || fields[2] == "0" : fields[0] != "token") continue;
        const auto expires = parse_number<std::int64_t>(fields[is_user ? 3 : 2]).value_or(0);
        if (expires == 0 || expires >= time) valid.emplace(fields[1]);
    }
    const SectionConfig realms = parse_section_config(files.realms);
    std::map<std::string, bool> logins;
    for (const std::string& name : valid) {
        const std::string realm = name.substr(name.rfind('@') + 1);
        const bool is_token = realm.find('!') != std::string::npos;
        if (is_token && !valid.contains(name.substr(0, name.rfind('!')))) continue;
        const bool needs_secret = is_token || realm == "pve";
        if (needs_secret || realm == "pam" || realms.find(realm) != nullptr)
            logins[name] = !needs_secret || with_secret.contains(name);
    }
    logins.erase("root@pam");
    return logins;
}

}  // namespace cfsgate::pve
