// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/section_text.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "clients/cluster/formats/lists.h"

namespace cfsgate::clients {
namespace {

constexpr std::string_view kSectionSpace = " \t\r\f\v";

bool is_indented(std::string_view line) { return line.find_first_of(kSectionSpace) == 0; }

std::string_view without_section_space(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(kSectionSpace), text.size()));
    return text.substr(0, text.find_last_not_of(kSectionSpace) + 1);
}

/// The name is empty unless the line has the form "TYPE: NAME".
TextSection section_of_header(std::string_view line) {
    const std::size_t colon = line.find(':');
    TextSection section;
    for (const char letter : line.substr(0, colon)) {
        section.type += static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    }
    if (colon == std::string_view::npos) return section;
    const std::string_view name = without_section_space(line.substr(colon + 1));
    const bool has_space = line.find_first_of(kSectionSpace) < colon ||
                           name.find_first_of(kSectionSpace) != std::string_view::npos;
    if (!has_space) section.name = name;
    return section;
}

bool is_unterminated(const TextSection& section) {
    return !section.name.empty() && section.end() == section.lines.size();
}

}  // namespace

KeyValue key_value_in(std::string_view line) {
    if (!is_indented(line)) return {};
    line = without_section_space(line);
    if (line.empty() || line[0] == '#') return {};
    const std::size_t end = std::min(line.find_first_of(kSectionSpace), line.size());
    return {std::string(line.substr(0, end)), std::string(without_section_space(line.substr(end)))};
}

std::vector<std::string> list_items(std::string_view list) {
    std::vector<std::string> items;
    while (!list.empty()) {
        const std::string_view item = list.substr(0, list.find_first_of(kListSeparators));
        list.remove_prefix(std::min(item.size() + 1, list.size()));
        if (!item.empty()) items.emplace_back(item);
    }
    return items;
}

std::size_t TextSection::end() const {
    return static_cast<std::size_t>(std::find(lines.begin(), lines.end(), "") - lines.begin());
}

std::optional<std::string> TextSection::find(std::string_view key) const {
    for (std::size_t i = 0, last = end(); i < last; ++i) {
        KeyValue pair = key_value_in(lines[i]);
        if (pair.key == key) return std::move(pair.value);
    }
    return {};
}

bool TextSection::is_set(std::string_view key) const {
    const auto found = find(key);
    return found && (found->empty() || *found == "1");
}

std::vector<TextSection> split_at_headers(std::string_view text) {
    std::vector<TextSection> sections(1);
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (!line.empty() && !is_indented(line) && line[0] != '#') {
            sections.push_back(section_of_header(line));
        }
        sections.back().lines.emplace_back(line);
    }
    return sections;
}

std::vector<TextSection> read_sections(std::string_view text) {
    std::vector<TextSection> sections;
    for (TextSection& part : split_at_headers(text)) {
        if (!sections.empty() && is_unterminated(sections.back())) {
            append(sections.back().lines, std::move(part.lines));
        } else {
            sections.push_back(std::move(part));
        }
    }
    return sections;
}

void end_last_section(std::vector<TextSection>& sections) {
    if (sections.empty() || sections.back().type.empty()) return;
    TextSection& last = sections.back();
    if (last.end() == last.lines.size()) last.lines.emplace_back();
}

std::string to_text(const std::vector<TextSection>& sections) {
    std::string text;
    for (const TextSection& section : sections) {
        for (const std::string& line : section.lines) text += line + "\n";
    }
    return text;
}

}  // namespace cfsgate::clients
