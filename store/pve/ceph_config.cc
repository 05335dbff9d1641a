// SPDX-License-Identifier: Apache-2.0
#include "store/pve/ceph_config.h"

#include <algorithm>

#include "store/pve/hosts_file.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

/// Joins continued lines, and removes comments and the backslashes that escape comment characters.
std::vector<std::string> logical_ceph_lines(std::string_view text) {
    std::vector<std::string> lines(1);
    bool in_comment = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char next = i + 1 < text.size() ? text[i + 1] : '\0';
        if (text[i] == '\n') {
            lines.emplace_back();
            in_comment = false;
        } else if (in_comment || text[i] == '#' || text[i] == ';') {
            in_comment = true;
        } else if (text[i] == '\\' && (next == '\n' || next == '#' || next == ';')) {
            if (next != '\n') lines.back() += next;
            ++i;
        } else {
            lines.back() += text[i];
        }
    }
    return lines;
}

}  // namespace

CephSections parse_ceph_config(std::string_view text) {
    CephSections config;
    std::map<std::string, std::string>* section = nullptr;
    for (const std::string& logical : logical_ceph_lines(text)) {
        const std::string_view line = trim(logical);
        if (line.starts_with('[')) {
            const bool is_valid = line.size() > 2 && line.ends_with(']');
            section = is_valid ? &config[std::string(line.substr(1, line.size() - 2))] : nullptr;
            continue;
        }
        const std::size_t equals = line.find('=');
        if (section == nullptr || equals == 0 || equals == std::string_view::npos) continue;
        std::string key;
        for (const std::string_view word : split_words(line.substr(0, equals))) {
            key.append(key.empty() ? "" : "_").append(word);
        }
        std::string_view value = trim(line.substr(equals + 1));
        if (value.size() >= 2 && value.find_first_of("'\"") == 0 && value.front() == value.back()) {
            value = value.substr(1, value.size() - 2);
        }
        (*section)[key] = value;
    }
    return config;
}

std::vector<std::string> ceph_references(const CephSections& config, std::string_view node) {
    const auto is_node = [&](std::string_view name) {
        return is_name_of_node(name.substr(0, name.find(':')), node);
    };
    std::vector<std::string> found;
    for (const auto& [name, values] : config) {
        const std::size_t dot = name.find('.');
        const auto host = values.find("host");
        const bool is_daemon = dot != std::string::npos && !name.starts_with("client.");
        if (host != values.end() ? is_node(host->second)
                                 : is_daemon && name.substr(dot + 1) == node) {
            found.push_back("[" + name + "]");
        }
        for (const char* const key : {"mon_host", "mon_initial_members"}) {
            const auto list = values.find(key);
            if (list == values.end()) continue;
            const auto items = split_list(list->second);
            if (std::any_of(items.begin(), items.end(), is_node)) found.emplace_back(key);
        }
    }
    return found;
}

}  // namespace cfsgate::pve
