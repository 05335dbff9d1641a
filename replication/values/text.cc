// SPDX-License-Identifier: Apache-2.0
#include "replication/values/text.h"

#include <algorithm>

#include "store/base/quoting.h"
#include "store/base/text.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kReplacement = "\xef\xbf\xbd";  // U+FFFD
constexpr std::size_t kLogRoomLeft = 7;

/// "\\u" and four digits.
std::string unicode_escape(std::uint32_t code) { return "\\u" + hex_digits(code, 4); }

/// How the cluster log writes a control character.
std::string log_control(std::uint32_t code) { return "#" + zero_padded(code & 0xff, 3); }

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
        const auto [bytes, code, valid] = first_character(text);
        out += valid ? json_character(code, text.substr(0, bytes)) : std::string(kReplacement);
        text.remove_prefix(bytes);
    }
    return out + "\"";
}

std::string to_log_text(std::string_view text, std::size_t room, std::size_t bytes_max) {
    const bool utf8 = is_utf8(text);
    std::string out;
    while (!text.empty() && out.size() + kLogRoomLeft < room) {
        const auto character = utf8 ? first_character(text)
                                    : Utf8Character{.code = static_cast<unsigned char>(text[0])};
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
