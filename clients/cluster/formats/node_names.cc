// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/node_names.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "clients/cluster/formats/section_text.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kUsers = "user.cfg";
constexpr const char* kLogins = "priv/authorized_keys";
constexpr const char* kSharedHostKeys = "priv/known_hosts";
/// Files of sections, and the keys by which they call nodes.
constexpr std::array kSectionFiles{
    "storage.cfg",     "ha/groups.cfg",        "ha/rules.cfg",        "jobs.cfg",
    "replication.cfg", "sdn/zones.cfg",        "sdn/controllers.cfg", "mapping/pci.cfg",
    "mapping/usb.cfg", "mapping/directory.cfg"};
constexpr std::array<std::string_view, 7> kNodeKeys{
    "node", "nodes", "target", "source", "map", "exitnodes", "exitnodes-primary"};

std::string host_keys_of(const std::string& node) { return "nodes/" + node + "/ssh_known_hosts"; }

/// Items are "NODE", "NODE:PRIORITY" or "node=NODE".
std::string with_item_renamed(std::string_view list, std::string_view from, std::string_view to,
                              std::string_view separators = ",") {
    constexpr std::string_view kLabel = "node=";
    std::string renamed;
    for (;;) {
        const std::size_t comma = list.find_first_of(separators);
        std::string_view item = list.substr(0, comma);
        if (item.starts_with(kLabel)) {
            renamed += kLabel;
            item.remove_prefix(kLabel.size());
        }
        const std::string_view name = item.substr(0, item.find(':'));
        renamed += name == from ? to : name;
        renamed += item.substr(name.size());
        if (comma == std::string_view::npos) return renamed;
        renamed += list[comma];
        list.remove_prefix(comma + 1);
    }
}

std::string in_section_line(std::string line, const std::string& from, const std::string& to) {
    const KeyValue pair = key_value_in(line);
    if (std::find(kNodeKeys.begin(), kNodeKeys.end(), pair.key) == kNodeKeys.end()) return line;
    if (pair.value.empty()) return line;
    // The value of `map` is a property string, in which a description may contain spaces.
    const std::string_view separators = pair.key == "map" ? "," : kListSeparators;
    return line.replace(line.rfind(pair.value), pair.value.size(),
                        with_item_renamed(pair.value, from, to, separators));
}

/// "acl:1:/nodes/NODE:USERS:ROLES:", also for what is below the node.
std::string in_acl_line(std::string line, const std::string& from, const std::string& to) {
    const std::string path = ":/nodes/" + from;
    const std::size_t at = line.find(path);
    if (!line.starts_with("acl:") || at == std::string::npos) return line;
    const std::size_t end = at + path.size();
    if (end == line.size() || (line[end] != ':' && line[end] != '/')) return line;
    return line.replace(at, path.size(), ":/nodes/" + to);
}

/// A key ends with "root@NODE".
std::string in_login_line(std::string line, const std::string& from, const std::string& to) {
    const std::string owner = " root@" + from;
    return line.ends_with(owner) ? line.replace(line.size() - from.size(), from.size(), to) : line;
}

/// Begins with names and addresses of the host, with commas between them.
std::string in_host_key_line(std::string line, const std::string& from, const std::string& to) {
    const std::size_t end = std::min(line.find(' '), line.size());
    return line.replace(0, end, with_item_renamed(std::string_view(line).substr(0, end), from, to));
}

}  // namespace

std::vector<std::string> files_calling(const std::string& node) {
    std::vector<std::string> paths(kSectionFiles.begin(), kSectionFiles.end());
    paths.insert(paths.end(), {kUsers, kLogins, kSharedHostKeys, host_keys_of(node)});
    return paths;
}

std::string with_node_renamed(const std::string& path, const std::string& text,
                              const std::string& from, const std::string& to) {
    const auto in_line = path == kUsers                       ? in_acl_line
                         : path == kLogins                    ? in_login_line
                         : path == kSharedHostKeys            ? in_host_key_line
                         : path.ends_with("/ssh_known_hosts") ? in_host_key_line
                                                              : in_section_line;
    std::string renamed;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t end = std::min(text.find('\n', at), text.size());
        renamed += in_line(text.substr(at, end - at), from, to);
        if (end < text.size()) renamed += '\n';
        at = end + 1;
    }
    return renamed;
}

std::vector<std::string> rename_in_hosts(const std::string& from, const std::string& to) {
    return {"sed", "-E", "-i", "s/([[:space:]])" + from + "([.[:space:]]|$)/\\1" + to + "\\2/g",
            "/etc/hosts"};
}

bool has_word(std::string_view text, std::string_view name) {
    const auto is_in_name = [&](std::size_t at) {
        return at < text.size() &&
               (std::isalnum(static_cast<unsigned char>(text[at])) != 0 || text[at] == '-');
    };
    for (std::size_t at = text.find(name); at != std::string_view::npos;
         at = text.find(name, at + 1)) {
        if (!is_in_name(at - 1) && !is_in_name(at + name.size())) return true;
    }
    return false;
}

bool is_in_hosts(std::string_view hosts, const std::string& node) {
    while (!hosts.empty()) {
        std::string_view line = hosts.substr(0, hosts.find('\n'));
        hosts.remove_prefix(std::min(line.size() + 1, hosts.size()));
        line = line.substr(0, line.find('#'));
        for (std::size_t at = line.find(node); at != std::string_view::npos;
             at = line.find(node, at + 1)) {
            const std::size_t end = at + node.size();
            const bool begins = at > 0 && (line[at - 1] == ' ' || line[at - 1] == '\t');
            const bool ends = end == line.size() || line.find_first_of(" \t.", end) == end;
            if (begins && ends) return true;
        }
    }
    return false;
}

}  // namespace cfsgate::clients
