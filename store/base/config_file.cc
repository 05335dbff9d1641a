// SPDX-License-Identifier: Apache-2.0
#include "store/base/config_file.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "store/base/quoting.h"
#include "store/base/text.h"

namespace cfsgate {
namespace {

constexpr std::size_t kConfigBytesMax = 1UL << 20;
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
/// The last is a no-break space, which text copied from a web page often contains.
constexpr std::array<std::string_view, 4> kBlanks{" ", "\t", "\r", "\xc2\xa0"};

std::string_view trim_blanks(std::string_view text) {
    for (std::size_t before = 0; before != text.size();) {
        before = text.size();
        for (const std::string_view blank : kBlanks) {
            if (text.starts_with(blank)) text.remove_prefix(blank.size());
            if (text.ends_with(blank)) text.remove_suffix(blank.size());
        }
    }
    return text;
}

std::string_view strip_comment(std::string_view text) {
    return trim_blanks(text.substr(0, text.find('#')));
}

bool starts_with_quote(std::string_view text) {
    return text.starts_with('"') || text.starts_with('\'');
}

Result<std::string> unquote_value(std::string_view text) {
    if (!starts_with_quote(text)) return std::string(strip_comment(text));
    const std::size_t end = text.find(text.front(), 1);
    if (end == text.npos) return fail(Errno::Invalid, "missing closing quote");
    if (!strip_comment(text.substr(end + 1)).empty()) {
        return fail(Errno::Invalid, "unexpected text after the closing quote");
    }
    return std::string(text.substr(1, end - 1));
}

/// In a shell, `#` starts a comment only at the start of a word and outside quotes.
std::string_view strip_shell_comment(std::string_view text) {
    char quote = 0;
    bool at_word_start = true;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char byte = text[i];
        if (byte == '#' && at_word_start) return trim_blanks(text.substr(0, i));
        if (byte == '\\' && quote != '\'') {
            ++i;
        } else if (quote == 0 && (byte == '"' || byte == '\'')) {
            quote = byte;
        } else if (byte == quote) {
            quote = 0;
        }
        at_word_start = quote == 0 && (byte == ' ' || byte == '\t');
    }
    return text;
}

/// Removes quotes around the whole command, unless they protect the path of a program.
std::string parse_command_value(std::string_view text) {
    const std::string_view command = strip_shell_comment(text);
    const auto inside = unquote_value(command);
    if (!starts_with_quote(command) || !inside) return std::string(command);
    std::error_code unreadable;
    const bool is_program =
        inside->find(' ') != inside->npos && std::filesystem::is_regular_file(*inside, unreadable);
    return is_program ? std::string(command) : *inside;
}

/// The non-empty directory that `path` names for a daemon started by systemd or from here.
std::optional<std::string> find_used_directory(std::string_view path) {
    namespace fs = std::filesystem;
    std::error_code unreadable;
    for (const fs::path& base : {fs::path("/"), fs::current_path(unreadable)}) {
        const fs::path directory = (base / path).lexically_normal();
        if (fs::directory_iterator(directory, unreadable) != fs::directory_iterator()) {
            return directory.string();
        }
    }
    return {};
}

/// Detects `~`, `$VARIABLE`, typographic quotes and `; comment`, none of which is interpreted.
bool has_foreign_syntax(std::string_view path) {
    if (path.empty()) return false;
    const auto first = static_cast<unsigned char>(path.front());
    const bool starts_well = std::isalnum(first) != 0 || first == '/' || first == '.';
    return !starts_well || path.find_first_of(";\"'") != path.npos || path.find(" //") != path.npos;
}

/// A misread `state` would create and serve an empty store, so it is checked more strictly.
Status parse_state_value(std::string_view raw, ConfigEntry& entry) {
    const std::string_view literal = trim(raw.substr(0, raw.find('#')), " \t\r");
    const auto value = unquote_value(trim_blanks(raw));
    const bool is_plain = value && *value == literal && !has_foreign_syntax(literal);
    if (const auto used =
            is_plain || literal.empty() ? std::nullopt : find_used_directory(literal)) {
        entry.value = *used;
        entry.warning = "state: using the existing directory " + printable(*used) +
                        ", whose name includes the quotes or other characters on this line; "
                        "move the store to the intended path or correct the line";
        return {};
    }
    entry.value = CFSGATE_TRY(value);
    if (!starts_with_quote(trim_blanks(raw)) && has_foreign_syntax(entry.value)) {
        return fail(Errno::Invalid, "ambiguous path " + printable(entry.value) +
                                        "; use an absolute path, plain quotes, and # for comments");
    }
    return {};
}

Status parse_entry_value(std::string_view raw, ConfigEntry& entry) {
    if (entry.key == "state") return parse_state_value(raw, entry);
    if (entry.key == "backup.command" || entry.key == "exec") {
        entry.value = parse_command_value(trim_blanks(raw));
    } else {
        entry.value = CFSGATE_TRY(unquote_value(trim_blanks(raw)));
    }
    return {};
}

}  // namespace

Result<std::vector<ConfigEntry>> parse_config(std::string_view text, const std::string& file) {
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    std::vector<ConfigEntry> entries;
    std::string section;
    for (std::size_t number = 1; !text.empty(); ++number) {
        const std::string_view line = take_until(text, '\n');
        const std::string location = file + ":" + std::to_string(number);
        const auto invalid = [&](const std::string& cause) {
            return fail(Errno::Invalid, location + ": " + cause);
        };
        const std::string_view content = strip_comment(line);
        if (content.find('\0') != content.npos || line.starts_with("\xff\xfe") ||
            line.starts_with("\xfe\xff")) {
            return invalid("the file is binary or UTF-16; save it as UTF-8");
        }
        if (trim_blanks(line).find('\r') != line.npos) {
            return invalid("carriage return inside a line; save the file with LF line endings");
        }
        if (content.empty()) continue;
        if (content.starts_with('[') && content.ends_with(']')) {
            section = trim_blanks(content.substr(1, content.size() - 2));
            if (!section.ends_with('.')) section += '.';
            continue;
        }
        if (content.find('=') == content.npos) {
            constexpr std::size_t kShownBytesMax = 60;
            return invalid("expected 'key = value', '[section]' or '# comment', found '" +
                           printable(content.substr(0, kShownBytesMax)) + "'");
        }
        const std::size_t equals = line.find('=');
        ConfigEntry entry;
        entry.key = section + std::string(trim_blanks(line.substr(0, equals)));
        entry.location = location;
        if (const Status parsed = parse_entry_value(line.substr(equals + 1), entry); !parsed) {
            return invalid(printable(entry.key) + ": " + parsed.error().detail);
        }
        entries.push_back(std::move(entry));
    }
    return entries;
}

Result<std::vector<ConfigEntry>> read_config_file(const std::string& file, bool required) {
    std::ifstream stream(file, std::ios::binary);
    const bool is_missing = !stream && (errno == ENOENT || errno == ENOTDIR);
    if (is_missing && !required) return std::vector<ConfigEntry>();
    std::string text;
    std::array<char, 4096> buffer{};
    while (stream && text.size() <= kConfigBytesMax) {
        stream.read(buffer.data(), buffer.size());
        text.append(buffer.data(), static_cast<std::size_t>(stream.gcount()));
    }
    const int error = errno;
    const std::string operation = "cannot read configuration file " + file;
    if (text.size() > kConfigBytesMax) {
        return fail(Errno::FileTooBig, operation + ": it is larger than 1 MiB; check the path");
    }
    if (!stream.eof()) return fail_posix(error, operation);
    return parse_config(text, file);
}

Result<std::vector<ConfigEntry>> read_config_with_defaults(const std::string& file, bool required) {
    const auto configured = CFSGATE_TRY(read_config_file(file, required));
    auto entries = CFSGATE_TRY(read_config_file(file + ".defaults", false));
    for (const ConfigEntry& entry : configured) {
        std::erase_if(entries, [&](const ConfigEntry& other) { return other.key == entry.key; });
    }
    entries.insert(entries.end(), configured.begin(), configured.end());
    return entries;
}

std::string quote_config_value(const std::string& value) {
    if (strip_comment(value) == value && !starts_with_quote(value)) return value;
    const char quote = value.find('"') == value.npos ? '"' : '\'';
    return quote + value + quote;
}

std::optional<bool> parse_boolean(std::string_view text) {
    const std::string word = to_lower(text);
    if (word == "yes" || word == "on" || word == "true" || word == "1") return true;
    if (word == "no" || word == "off" || word == "false" || word == "0") return false;
    return {};
}

}  // namespace cfsgate
