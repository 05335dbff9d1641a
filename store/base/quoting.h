// SPDX-License-Identifier: Apache-2.0
// Makes arbitrary bytes, such as file names, safe for a terminal or a shell.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace cfsgate {

struct Utf8Character {
    std::size_t bytes = 1;  ///< 1 if it is invalid
    char32_t code = 0;
    bool valid = false;  ///< false also for overlong forms, surrogates and codes above U+10FFFF
};

/// Decodes the first character of a non-empty text.
Utf8Character first_character(std::string_view text);

bool is_utf8(std::string_view text);

/// Replaces each byte that a terminal might interpret with an escape such as "\x1b": control
/// characters (ASCII, ISO 8859 and Unicode), bidirectional overrides and invalid UTF-8. Callers apply
/// it to pipes too, because those usually end at a terminal. Applying it twice changes nothing.
std::string printable(std::string_view text);

/// Replaces the same characters in serialized JSON with JSON escapes. Line feeds are kept.
std::string printable_json(std::string_view json);

/// Quotes `word` as one shell word. The result is printable, so it can be displayed and pasted: a word
/// that printable() would change is quoted as $'...', which needs bash or a POSIX.1-2024 shell.
std::string shell_quote(std::string_view word);

}  // namespace cfsgate
