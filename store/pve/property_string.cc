// SPDX-License-Identifier: Apache-2.0
#include "store/pve/property_string.h"

#include <string>

#include "store/base/config_file.h"
#include "store/pve/text.h"

namespace cfsgate::pve {

std::string_view PropertyString::value(std::string_view key) const {
    for (const Item& item : items) {
        if (item.key == key) return item.value;
    }
    return {};
}

std::optional<bool> PropertyString::boolean(std::string_view key) const {
    return parse_boolean(value(key));
}

Result<PropertyString> parse_property_string(std::string_view text, std::string_view default_key) {
    PropertyString parsed;
    for (const std::string_view part : split_fields(text, ',')) {
        if (trim(part).empty()) continue;
        PropertyString::Item item{default_key, trim(part)};
        if (const std::size_t equals = part.find('='); equals != std::string_view::npos) {
            item = {trim(part.substr(0, equals)), trim(part.substr(equals + 1))};
        }
        if (item.key.empty() || item.value.empty()) {
            return fail(Errno::Invalid,
                        "invalid property '" + std::string(part) + "': expected KEY=VALUE");
        }
        if (!parsed.value(item.key).empty()) {
            return fail(Errno::Invalid, "duplicate property '" + std::string(item.key) + "'");
        }
        parsed.items.push_back(item);
    }
    return parsed;
}

}  // namespace cfsgate::pve
