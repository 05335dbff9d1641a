// SPDX-License-Identifier: Apache-2.0
#include "store/pve/section_config.h"

#include <optional>
#include <utility>

#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

bool is_indented(std::string_view line) { return line.find_first_of(kWhitespace) == 0; }

/// Proxmox VE tests the line for truth, and "0" is false in Perl.
bool ends_section(std::string_view line) { return line == "\n" || line == "0\n" || line == "0"; }

std::optional<Section> parse_header(std::string_view line, Headers headers) {
    const auto words = split_words(line);
    if (is_indented(line) || words.size() > 2) return {};
    Section section;
    section.header = section.text = line;
    const std::string_view first = words[0];
    if (headers == Headers::NameOnly) {
        if (words.size() != 1) return {};
        section.name = first;
        return section;
    }
    const bool has_two = words.size() == 2;
    const std::size_t colon =
        has_two ? first.size() - 1 : first.substr(0, first.size() - 1).rfind(':');
    if (colon == 0 || colon == std::string_view::npos || first[colon] != ':') return {};
    section.type = to_lower(first.substr(0, colon));
    section.name = has_two ? words[1] : first.substr(colon + 1);
    return section;
}

bool is_terminated(const Section& section) {
    return ends_section(split_lines(section.text).back());
}

}  // namespace

const Property* Section::find(std::string_view key) const {
    for (const Property& property : properties) {
        if (property.key == key) return &property;
    }
    return nullptr;
}

std::string_view Section::value(std::string_view key) const {
    const Property* const property = find(key);
    return property == nullptr ? std::string_view() : property->value;
}

bool Section::is_set(std::string_view key) const {
    // Unlike property strings, section configs do not accept "yes" or "on".
    const Property* const property = find(key);
    return property != nullptr && (property->value.empty() || property->value == "1");
}

const Section* SectionConfig::find(std::string_view name) const {
    const Section* last = nullptr;
    for (const Section& section : sections) {
        if (section.name == name) last = &section;
    }
    return last;
}

SectionConfig parse_section_config(std::string_view text, Headers headers) {
    SectionConfig config;
    Section* open = nullptr;
    for (const std::string_view line : split_lines(text)) {
        if (open != nullptr) open->text = {open->text.data(), open->text.size() + line.size()};
        const std::string_view content = trim(line);
        if (ends_section(line)) {
            open = nullptr;
        } else if (content.empty() || content.starts_with('#')) {
            continue;
        } else if (open != nullptr && is_indented(line)) {
            const std::string_view key = content.substr(0, content.find_first_of(kWhitespace));
            open->properties.push_back({key, trim(content.substr(key.size())), line});
        } else if (auto section = parse_header(line, headers); section && open == nullptr) {
            open = &config.sections.emplace_back(std::move(*section));
        } else {
            if (section && open->stray_header.empty()) open->stray_header = line;
            config.ignored.push_back(line);
        }
    }
    return config;
}

std::string append_section(std::string_view text, std::string_view section, Headers headers) {
    std::string joined;
    for (const std::string_view part : {text, section}) {
        joined += part;
        if (!joined.empty() && !joined.ends_with('\n')) joined += '\n';
        const SectionConfig config = parse_section_config(joined, headers);
        if (!config.sections.empty() && !is_terminated(config.sections.back())) joined += '\n';
    }
    return joined;
}

std::string with_property(const Section& section, std::string_view key, std::string_view value) {
    TextEditor editor(section.text);
    const Property* const existing = section.find(key);
    const std::string line = "\t" + std::string(key) + " " + std::string(value) + "\n";
    if (value.empty()) {
        for (const Property& property : section.properties) {
            if (property.key == key) editor.erase(property.line);
        }
    } else if (existing == nullptr) {
        editor.insert_line_after(section.header, line);
    } else if (existing->value.empty()) {
        editor.replace(existing->line, line);
    } else {
        editor.replace(existing->value, value);
    }
    return editor.result();
}

}  // namespace cfsgate::pve
