// SPDX-License-Identifier: Apache-2.0
// Which users can log in, and which of them need a second factor.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

/// A line "user:NAME:ENABLED:EXPIRES:FIRST:LAST:MAIL:COMMENT:KEYS:" of user.cfg.
struct EnabledUser {
    std::string name;
    std::string_view flag;     ///< the field that enables the user, within the text
    bool has_factors = false;  ///< the line says that priv/tfa.cfg has some
};
std::vector<EnabledUser> enabled_users(std::string_view user_config);

/// From priv/tfa.cfg. Empty if that is no JSON object.
std::set<std::string> users_with_factors(std::string_view factor_config);

/// From priv/shadow.cfg, whose lines are "NAME:HASH:". The names get their realm, as in "kim@pve".
std::set<std::string> users_with_passwords(std::string_view password_config);

struct LoginFiles {
    std::string_view users;      ///< user.cfg
    std::string_view realms;     ///< domains.cfg
    std::string_view passwords;  ///< priv/shadow.cfg
    std::string_view tokens;     ///< priv/token.cfg
};
/// The users and API tokens that are enabled at `time`, except root@pam, who needs no entry. Each with
/// whether it has its password or secret. That of another realm than `pve` is taken to exist.
std::map<std::string, bool> enabled_logins(const LoginFiles& files, std::int64_t time);

}  // namespace cfsgate::pve
