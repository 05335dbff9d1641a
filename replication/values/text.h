// SPDX-License-Identifier: Apache-2.0
// Strings in the texts that clients parse, and in the cluster log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cfsgate::replication {

/// A JSON string with its quotes. Valid for every input: control characters are escaped, and each
/// byte that belongs to no UTF-8 character becomes U+FFFD. A NUL ends the text.
std::string to_json_string(std::string_view text);

/// A log message as the cluster log stores it: ASCII, quotes escaped for JSON, but not backslashes.
/// Stops while 7 bytes or fewer of `room` are free, as the original does, and never behind `bytes_max`.
std::string to_log_text(std::string_view text, std::size_t room,
                        std::size_t bytes_max = std::string::npos);
/// A stored log message as a JSON string with its quotes. Keeps its escaped quotes and characters,
/// and escapes the backslashes that were the author's.
std::string log_text_to_json(std::string_view stored);

}  // namespace cfsgate::replication
