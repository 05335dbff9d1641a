// SPDX-License-Identifier: Apache-2.0
#include "replication/values/text.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>

namespace cfsgate::replication {
namespace {

constexpr std::string_view kReplacement = "\xef\xbf\xbd";  // U+FFFD
constexpr std::size_t kLogRoomLeft = 7;

struct Utf8Character {
    std::uint32_t code = 0;
    std::size_t bytes = 0;
};

/// The character at the front of `text`. None for overlong forms, surrogates and what is above
/// U+10FFFF.
std::optional<Utf8Character> take_utf8(std::string_view text) {
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    const unsigned char lead = byte(0);
    if (lead < 0x80) return Utf8Character{lead, 1};
    struct Length {
        unsigned char mask, lead;
        std::uint32_t lowest;
    };
    constexpr std::array<Length, 3> kLengths{
        {{0xe0, 0xc0, 0x80}, {0xf0, 0xe0, 0x800}, {0xf8, 0xf0, 0x10000}}};
    for (std::size_t more = 1; more <= kLengths.size(); ++more) {
        const Length& length = kLengths[more - 1];
        if ((lead & length.mask) != length.lead) continue;
        if (text.size() <= more) return {};
        std::uint32_t code = lead & static_cast<unsigned char>(~length.mask);
        for (std::size_t i = 1; i <= more; ++i) {
            if ((byte(i) & 0xc0) != 0x80) return {};
            code = (code << 6) | (byte(i) & 0x3f);
        }
        const bool surrogate = code >= 0xd800 && code <= 0xdfff;
        if (code < length.lowest || surrogate || code > 0x10ffff) return {};
        return Utf8Character{code, more + 1};
    }
    return {};
}

bool is_utf8(std::string_view text) {
    while (!text.empty()) {
        const auto character = take_utf8(text);
        if (!character) return false;
        text.remove_prefix(character->bytes);
    }
    return true;
}

/// "\\u" and four digits.
std::string unicode_escape(std::uint32_t code) {
    std::array<char, 8> text{};
    std::snprintf(text.data(), text.size(), "\\u%04x", code & 0xffff);
    return text.data();
}

/// How the cluster log writes a control character.
std::string log_control(std::uint32_t code) {
    std::array<char, 8> text{};
    std::snprintf(text.data(), text.size(), "#%03u", code & 0xff);
    return text.data();
}

/// One character inside a JSON string.
std::string json_character(std::uint32_t code, std::string_view bytes) {
    switch (code) {
        case '"': return "\\\"";
        case '\\': return "\\\\";
        case '\n': return "\\n";
        case '\r': return "\\r";
        case '\t': return "\\t";
        default: return code < 0x20 ? unicode_escape(code) : std::string(bytes);
    }
}

std::string log_character(std::uint32_t code, bool utf8) {
    if (code == '"') return "\\\"";
    if (code < 32 || (code == 127 && utf8)) return log_control(code);
    if (code < 127) return std::string(1, static_cast<char>(code));
    if (!utf8) return "?";
    return code <= 0xffff ? unicode_escape(code) : std::string();
}

/// Whether a backslash at the front of `text` begins something that to_log_text() has written.
std::size_t escape_bytes(std::string_view text) {
    if (text.starts_with("\\\"")) return 2;
    constexpr std::size_t kUnicode = 6;
    if (!text.starts_with("\\u") || text.size() < kUnicode) return 0;
    const std::string_view digits = text.substr(2, 4);
    return digits.find_first_not_of("0123456789abcdef") == std::string_view::npos ? kUnicode : 0;
}

}  // namespace

std::string to_json_string(std::string_view text) {
    text = text.substr(0, text.find('\0'));
    std::string out = "\"";
    while (!text.empty()) {
        const auto character = take_utf8(text);
        const std::size_t bytes = character ? character->bytes : 1;
        out += character ? json_character(character->code, text.substr(0, bytes))
                         : std::string(kReplacement);
        text.remove_prefix(bytes);
    }
    return out + "\"";
}

std::string to_log_text(std::string_view text, std::size_t room, std::size_t bytes_max) {
    const bool utf8 = is_utf8(text);
    std::string out;
    while (!text.empty() && out.size() + kLogRoomLeft < room) {
        const auto character =
            utf8 ? *take_utf8(text) : Utf8Character{static_cast<unsigned char>(text[0]), 1};
        const std::string written = log_character(character.code, utf8);
        if (out.size() + written.size() > bytes_max) break;
        out += written;
        text.remove_prefix(character.bytes);
    }
    return out;
}

std::string log_text_to_json(std::string_view stored) {
    std::string out = "\"";
    while (!stored.empty()) {
        if (const std::size_t escape = escape_bytes(stored)) {
            out += stored.substr(0, escape);
            stored.remove_prefix(escape);
            continue;
        }
        const std::size_t plain =
            std::max<std::size_t>(1, std::min(stored.find('\\', 1), stored.size()));
        const std::string part = to_json_string(stored.substr(0, plain));
        out.append(part, 1, part.size() - 2);
        stored.remove_prefix(plain);
    }
    return out + "\"";
}

}  // namespace cfsgate::replication
