// SPDX-License-Identifier: Apache-2.0
// The management stack's `datacenter.cfg`. No I/O.
#pragma once

#include <string>
#include <string_view>

namespace cfsgate::clients {

/// The value of `name` in the line "KEY: NAME=VALUE,NAME=VALUE"; empty: none.
std::string datacenter_value(std::string_view text, std::string_view key, std::string_view name);

}  // namespace cfsgate::clients
