// SPDX-License-Identifier: Apache-2.0
#include "store/base/quoting.h"

#include <array>

#include "store/base/text.h"

namespace cfsgate {
namespace {

bool is_harmless(char32_t code) {
    const bool control = code < 0x20 || (code >= 0x7f && code < 0xa0);
    const bool line = code == 0x2028 || code == 0x2029;
    const bool direction = (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
    return !control && !line && !direction;
}

/// Calls `escape` to append the replacement for each unsafe character or invalid byte.
template <class Escape>
std::string replace_harmful(std::string_view text, const Escape& escape) {
    std::string clean;
    clean.reserve(text.size());
    while (!text.empty()) {
        const Utf8Character character = first_character(text);
        const std::string_view bytes = text.substr(0, character.bytes);
        if (character.valid && is_harmless(character.code)) {
            clean += bytes;
        } else {
            escape(clean, bytes, character.code);
        }
        text.remove_prefix(character.bytes);
    }
    return clean;
}

}  // namespace

Utf8Character first_character(std::string_view text) {
    const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
    if (byte(0) < 0x80) return {1, byte(0), true};
    const std::size_t bytes = byte(0) >= 0xf0 ? 4 : byte(0) >= 0xe0 ? 3 : 2;
    if (byte(0) < 0xc2 || byte(0) > 0xf4 || text.size() < bytes) return {};
    char32_t code = byte(0) & (0x7fU >> bytes);
    for (std::size_t i = 1; i < bytes; ++i) {
        if ((byte(i) & 0xc0U) != 0x80) return {};
        code = code << 6U | (byte(i) & 0x3fU);
    }
    constexpr std::array<char32_t, 5> kSmallest{0, 0, 0x80, 0x800, 0x10000};
    const bool surrogate = code >= 0xd800 && code < 0xe000;
    const bool valid = code >= kSmallest.at(bytes) && code <= 0x10ffff && !surrogate;
    return {valid ? bytes : 1, code, valid};
}

std::string printable(std::string_view text) {
    return replace_harmful(text, [](std::string& clean, std::string_view bytes, char32_t) {
        for (const char byte : bytes) {
            clean += "\\x" + hex_digits(static_cast<unsigned char>(byte), 2);
        }
    });
}

bool is_utf8(std::string_view text) {
    while (!text.empty()) {
        const Utf8Character character = first_character(text);
        if (!character.valid) return false;
        text.remove_prefix(character.bytes);
    }
    return true;
}

std::string printable_json(std::string_view json) {
    // A raw line feed can only be between values: the serializer escapes those inside strings.
    return replace_harmful(json, [](std::string& to, std::string_view bytes, char32_t code) {
        to += bytes == "\n" ? "\n" : "\\u" + hex_digits(code, 4);
    });
}

std::string shell_quote(std::string_view word) {
    const bool needs_escapes = printable(word) != word;
    std::string inside;
    for (const char byte : word) {
        if (byte == '\'') {
            // Not \', which would end the word early in a shell that lacks $'...'.
            inside += needs_escapes ? "\\x27" : "'\\''";
        } else if (byte == '\\' && needs_escapes) {
            inside += "\\\\";
        } else {
            inside += byte;
        }
    }
    return (needs_escapes ? "$'" : "'") + printable(inside) + "'";
}

}  // namespace cfsgate
