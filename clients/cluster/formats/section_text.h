// SPDX-License-Identifier: Apache-2.0
// The management stack's files of sections, such as storage.cfg: a line "TYPE: NAME" and indented lines
// "KEY VALUE" below it. Text in, text out; lines that nobody changes stay as they are.
//
// Proxmox VE ends a section only at an empty line. A comment, a line of whitespace (such as the CR
// of a CRLF file) or another header does not end it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

struct KeyValue {
    std::string key;
    std::string value;
};
/// An indented line "KEY VALUE"; an empty key for any other.
KeyValue key_value_in(std::string_view line);

inline constexpr std::string_view kListSeparators = ",; \t";
/// The items of a list value, such as that of `nodes`.
std::vector<std::string> list_items(std::string_view list);

struct TextSection {
    std::string type;  ///< in lower case; empty: lines before the first section
    std::string name;
    std::vector<std::string>
        lines;  ///< as in the file, the first one too; comments and empty lines as well

    /// The index of the empty line that ends the section; the number of lines if there is none.
    std::size_t end() const;
    /// The value of the first line with this key, since Proxmox VE rejects duplicates.
    std::optional<std::string> find(std::string_view key) const;
    /// The same; empty if the key is missing.
    std::string value(std::string_view key) const { return find(key).value_or(""); }
    /// Whether a boolean is true. A key without a value is.
    bool is_set(std::string_view key) const;
};

/// The sections as Proxmox VE reads them.
std::vector<TextSection> read_sections(std::string_view text);
/// The same, but each header starts a section, even without an empty line before it. Deleting one
/// of these never deletes another definition.
std::vector<TextSection> split_at_headers(std::string_view text);
/// Adds the empty line that ends the last section, if it is missing.
void end_last_section(std::vector<TextSection>& sections);
std::string to_text(const std::vector<TextSection>& sections);

}  // namespace cfsgate::clients
