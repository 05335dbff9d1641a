// SPDX-License-Identifier: Apache-2.0
#include "store/pve/hosts_file.h"

#include <algorithm>

#include "store/pve/text.h"

namespace cfsgate::pve {

bool HostsEntry::has_name(std::string_view name) const {
    return std::any_of(names.begin(), names.end(),
                       [&](std::string_view own) { return to_lower(own) == to_lower(name); });
}

std::vector<HostsEntry> parse_hosts(std::string_view text) {
    std::vector<HostsEntry> entries;
    for (const std::string_view line : split_lines(text)) {
        const auto words = split_words(line.substr(0, line.find('#')));
        if (words.size() >= 2) entries.push_back({words[0], {words.begin() + 1, words.end()}});
    }
    return entries;
}

bool is_name_of_node(std::string_view name, std::string_view node) {
    return to_lower(name.substr(0, name.find('.'))) == to_lower(node);
}

std::string rename_in_hosts(std::string_view text, std::string_view from, std::string_view to,
                            const std::vector<std::string>& addresses) {
    TextEditor editor(text);
    for (const HostsEntry& entry : parse_hosts(text)) {
        const bool has_address =
            std::find(addresses.begin(), addresses.end(), entry.address) != addresses.end();
        if (!has_address && !entry.has_name(from)) continue;
        for (const std::string_view name : entry.names) {
            if (is_name_of_node(name, from)) editor.replace(name.substr(0, from.size()), to);
        }
    }
    return editor.result();
}

}  // namespace cfsgate::pve
