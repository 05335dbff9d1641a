// SPDX-License-Identifier: Apache-2.0
// Numbers in text.
#pragma once

#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace cfsgate {

/// The whole text must be one number that `Number` can hold.
template <std::integral Number = std::uint64_t>
std::optional<Number> parse_number(std::string_view text, int base = 10) {
    Number number = 0;
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number, base);
    if (read.ec != std::errc() || read.ptr != end) return {};
    return number;
}

/// The number at the start of the text, if `Number` can hold it and `suffix` follows it.
template <std::integral Number = std::uint64_t>
std::optional<Number> leading_number(std::string_view text, int base = 10,
                                     std::string_view suffix = {}) {
    Number number = 0;
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number, base);
    if (read.ec != std::errc() || !std::string_view(read.ptr, end).starts_with(suffix)) return {};
    return number;
}

}  // namespace cfsgate
