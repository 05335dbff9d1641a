// SPDX-License-Identifier: Apache-2.0
#include "store/pve/firewall.h"

#include <cctype>
#include <vector>

#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

/// Adds the object that an address refers to, unless it is a literal or has the scope "guest/".
void add_address(std::string_view address, FirewallConfig& config,
                 std::set<std::string>& unscoped) {
    const bool is_set = address.starts_with('+');
    if (is_set) address.remove_prefix(1);
    const std::string kind = is_set ? "IP set " : "alias ";
    if (address.starts_with("dc/")) {
        config.external.insert(kind + std::string(address.substr(3)));
    } else if (address.starts_with("sdn/")) {
        config.external.insert(kind + std::string(address));
    } else if (!address.empty() && std::isalpha(static_cast<unsigned char>(address[0])) != 0 &&
               address.find_first_of(":/") == std::string_view::npos) {
        unscoped.insert(kind + std::string(address));
    }
}

void add_rule(const std::vector<std::string_view>& words, FirewallConfig& config,
              std::set<std::string>& unscoped) {
    if (words.size() < 2 || words[0].starts_with('|')) return;  // '|' disables a rule
    if (words[0] == "group") unscoped.insert("security group " + std::string(words[1]));
    for (std::size_t i = 2; i + 1 < words.size(); ++i) {
        const std::string_view option = words[i].substr(words[i].starts_with("--") ? 1 : 0);
        if (option == "-source" || option == "-dest") add_address(words[i + 1], config, unscoped);
    }
}

}  // namespace

FirewallConfig parse_firewall_config(std::string_view text) {
    FirewallConfig config;
    std::set<std::string> unscoped;
    const std::string lower = to_lower(text);
    std::string_view section;
    for (const std::string_view whole : split_lines(lower)) {
        const std::string_view line = trim(whole.substr(0, whole.find('#')));
        const auto words = split_words(line, " \t\r[]!");
        if (words.empty()) continue;
        if (line.starts_with('[')) {
            section = words[0];
            if (words.size() != 2) continue;
            if (section == "group")
                config.defined.insert("security group " + std::string(words[1]));
            if (section == "ipset") config.defined.insert("IP set " + std::string(words[1]));
        } else if (section == "options" && line.starts_with("enable:")) {
            const std::string_view value = trim(line.substr(line.find(':') + 1));
            config.is_enabled = is_digits(value) && value != "0";
        } else if (section == "aliases") {
            config.defined.insert("alias " + std::string(words[0]));
        } else if (section == "ipset") {
            add_address(words[0], config, unscoped);
        } else if (section == "rules" || section == "group") {
            add_rule(words, config, unscoped);
        }
    }
    for (const std::string& object : unscoped) {
        if (!config.defined.contains(object)) config.external.insert(object);
    }
    return config;
}

std::string firewall_file_of(std::string_view vmid) {
    return "firewall/" + std::string(vmid) + ".fw";
}

}  // namespace cfsgate::pve
