// SPDX-License-Identifier: Apache-2.0
#include "store/pve/user_config.h"

#include "store/pve/text.h"

namespace cfsgate::pve {

UserConfig parse_user_config(std::string_view text) {
    UserConfig config;
    for (const std::string_view line : split_lines(text)) {
        if (trim(line).empty() || trim(line).starts_with('#')) continue;
        const auto fields = split_fields(line, ':');
        const auto field = [&](std::size_t index) {
            return index < fields.size() ? trim(fields[index]) : std::string_view();
        };
        const std::string_view type = field(0);
        if (type == "acl") {
            config.acls.push_back({line, split_words(field(2), "/")});
        } else if (type == "pool") {
            config.pools.push_back({field(1), field(3), field(4)});
        } else if (type != "user" && type != "token" && type != "group" && type != "role") {
            config.ignored.push_back(line);
        }
    }
    return config;
}

}  // namespace cfsgate::pve
