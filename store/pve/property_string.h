// SPDX-License-Identifier: Apache-2.0
// Property strings, such as "local:100/a.raw,size=8G".
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::pve {

struct PropertyString {
    struct Item {
        std::string_view key;
        std::string_view value;
    };
    std::vector<Item> items;

    /// Empty if the key is missing.
    std::string_view value(std::string_view key) const;
    /// Nothing if the key is missing or its value is not a boolean.
    std::optional<bool> boolean(std::string_view key) const;
};

/// A value without a key gets `default_key`. Errors: Invalid, for a duplicate key, an empty key or
/// value, or a value without a key if there is no default key.
Result<PropertyString> parse_property_string(std::string_view text,
                                             std::string_view default_key = "");

}  // namespace cfsgate::pve
