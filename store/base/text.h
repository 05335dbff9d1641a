// SPDX-License-Identifier: Apache-2.0
// Splits, trims and classifies text. Text is bytes: nothing depends on the locale. The views that are
// returned point into the given text.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate {

/// What `\s` matches in Perl.
inline constexpr std::string_view kWhitespace = " \t\n\r\f\v";

inline bool is_digit(char c) { return c >= '0' && c <= '9'; }
inline bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
/// False for an empty text.
bool is_digits(std::string_view text);

/// Returns the text before the first `separator`, or all of it, and removes both from `rest`.
inline std::string_view take_until(std::string_view& rest, char separator) {
    const std::string_view front = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(front.size() + 1, rest.size()));
    return front;
}

/// Each line includes its newline, if it has one.
std::vector<std::string_view> split_lines(std::string_view text);
/// Includes empty fields.
std::vector<std::string_view> split_fields(std::string_view text, char separator);
/// Omits empty words.
std::vector<std::string_view> split_words(std::string_view text,
                                          std::string_view separators = kWhitespace);
std::string_view trim(std::string_view text, std::string_view blanks = kWhitespace);
std::string to_lower(std::string_view text);
/// Whether `name` occurs in the text other than as part of a longer name. Names consist of letters,
/// digits and `punctuation`.
bool has_word(std::string_view text, std::string_view name, std::string_view punctuation = "-");

/// The lowest `digits` hexadecimal digits, at most 16, in lower case.
std::string hex_digits(std::uint64_t value, int digits);
/// In decimal, with at least `digits` digits.
std::string zero_padded(std::uint64_t value, std::size_t digits);

}  // namespace cfsgate
