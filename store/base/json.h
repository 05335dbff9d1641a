// SPDX-License-Identifier: Apache-2.0
// The JSON library, whose code is made once, in json.cc, and not in each source that uses it: that
// was half of what such a source cost to compile.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

extern template class nlohmann::basic_json<>;

namespace cfsgate {

/// The value is_discarded() if the text is not JSON.
nlohmann::json parse_json(std::string_view text);

}  // namespace cfsgate
