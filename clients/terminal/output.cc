// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/output.h"

#include <cstdio>
#include <utility>

namespace cfsgate::clients {

void print_line(std::string_view text) { std::printf("%s\n", printable(text).c_str()); }

void print_json(const nlohmann::json& answer) {
    const std::string text = answer.dump(2, ' ', false, nlohmann::json::error_handler_t::replace);
    std::printf("%s\n", printable_json(text).c_str());
}

std::string or_dash(std::string text) { return text.empty() ? "-" : std::move(text); }

}  // namespace cfsgate::clients
