// SPDX-License-Identifier: Apache-2.0
// Section configs, such as storage.cfg: a header "TYPE: NAME" followed by indented lines
// "KEY VALUE".
//
// Only an empty line ends a section. A comment, a line of whitespace (such as the CR of a CRLF
// file) or another header does not.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

struct Property {
    std::string_view key;
    std::string_view value;  ///< empty for a bare key
    std::string_view line;
};

struct Section {
    std::string type;  ///< in lower case; empty with Headers::NameOnly
    std::string_view name;
    std::string_view header;  ///< the first line
    std::string_view text;    ///< all lines, including the terminating empty line if there is one
    std::vector<Property> properties;
    /// The first line in the section that looks like a header. Proxmox VE ignores it and assigns
    /// the properties after it to this section, which is rarely what the author meant.
    std::string_view stray_header;

    /// The first property with this key, since Proxmox VE ignores duplicates. Null if missing.
    const Property* find(std::string_view key) const;
    /// Empty if the key is missing.
    std::string_view value(std::string_view key) const;
    /// Whether a boolean is true. A bare key is.
    bool is_set(std::string_view key) const;
};

struct SectionConfig {
    std::vector<Section> sections;
    /// Lines that Proxmox VE skips with a warning.
    std::vector<std::string_view> ignored;

    /// The last section with this name, which is the one that Proxmox VE uses. Null if missing.
    const Section* find(std::string_view name) const;
};

/// Resource mappings have headers without a type.
enum class Headers : std::uint8_t { TypeAndName, NameOnly };

SectionConfig parse_section_config(std::string_view text, Headers headers = Headers::TypeAndName);

/// The text followed by `section`, with the empty lines that end it and its predecessor.
std::string append_section(std::string_view text, std::string_view section,
                           Headers headers = Headers::TypeAndName);

/// A copy of the section's text in which `key` has this value, on the first line after the header
/// if the key is new. An empty value deletes the key.
std::string with_property(const Section& section, std::string_view key, std::string_view value);

}  // namespace cfsgate::pve
