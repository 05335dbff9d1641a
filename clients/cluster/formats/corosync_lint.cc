// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/corosync_lint.h"

#include <algorithm>
#include <set>
#include <utility>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/corosync_schema.h"
#include "store/model/corosync_conf.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

class ConfLinter {
public:
    explicit ConfLinter(std::string_view text)
        : text_(text), lines_(pve::split_fields(text, '\n')) {}

    std::vector<Misreading> run(const ConfSection& root) && {
        check_characters();
        check_section(root, "");
        check_version(root.section("totem"));
        check_node_names(root.section("nodelist"));
        check_interfaces(root);
        std::ranges::stable_sort(found_, {}, &Misreading::line);
        return std::move(found_);
    }

private:
    using Kind = Misreading::Kind;

    static bool is_blank(char letter) { return letter == ' ' || letter == '\t'; }
    static bool is_comment(std::string_view line) { return trim(line, " \t").starts_with('#'); }

    void add(Kind kind, std::size_t line, std::string text, std::string remedy) {
        found_.push_back({kind, line, std::move(text), std::move(remedy)});
    }

    /// Byte order marks, no-break spaces and typographic quotes come from editors and web pages.
    void check_characters() {
        for (std::size_t i = 0; i < lines_.size(); ++i) {
            std::string_view line = lines_[i];
            if (line.ends_with('\r')) line.remove_suffix(1);
            const auto is_plain = [](char letter) {
                return letter == '\t' || (letter >= ' ' && letter <= '~');
            };
            if (is_comment(line) || std::ranges::all_of(line, is_plain)) continue;
            add(Kind::Value, i + 1,
                "corosync would read a control character, byte order mark or other non-ASCII "
                "character as part of a name or value",
                "retype the line, and save the file as plain ASCII");
            garbled_.insert(i + 1);
        }
    }

    void check_section(const ConfSection& section, const std::string& path) {
        std::set<std::string> keys;
        for (const ConfValue& setting : section.values) {
            if (garbled_.contains(setting.line)) continue;
            check_setting(setting, path);
            if (keys.insert(setting.key).second) continue;
            // corosync collects the values of these two sections, but Proxmox VE keeps the last.
            const bool collects = section.name == "uidgid" || section.name == "member";
            add(collects ? Kind::Proxmox : Kind::Value, setting.line,
                "'" + setting.key + "' is set twice in " + path + ", and only the last value " +
                    (collects ? "is kept by Proxmox VE" : "is used"),
                "remove one of the lines");
        }
        std::set<std::string> names;
        for (const ConfSection& inner : section.sections) {
            const bool is_first = names.insert(inner.name).second;
            check_subsection(inner, path.empty() ? inner.name : path + "." + inner.name, is_first);
        }
    }

    void check_subsection(const ConfSection& section, const std::string& path, bool is_first) {
        const std::size_t line = section.blocks.front().first;
        if (garbled_.contains(line)) return;
        for (const ConfLines& block : section.blocks) check_heading(section.name, block.first);
        const bool may_repeat = section.name == "node" || section.name == "interface";
        if (!may_repeat && (!is_first || section.blocks.size() > 1)) {
            add(Kind::Proxmox, section.blocks.back().first,
                "Proxmox VE cannot read a second section '" + section.name + "'",
                "merge the sections");
        }
        if (is_corosync_section(path) && section.name.find('.') == std::string::npos) {
            check_section(section, path);
        } else {
            add(Kind::Unknown, line, "corosync would ignore the unknown section '" + path + "'",
                "check its spelling and position against corosync.conf(5)");
        }
    }

    void check_heading(const std::string& name, std::size_t number) {
        const std::string_view line = lines_[number - 1];
        const std::size_t brace = line.find('{');
        if (is_blank(line[brace - 1]) && line.find(':') == std::string_view::npos) return;
        add(Kind::Proxmox, number, "Proxmox VE cannot read the heading of section '" + name + "'",
            "write '" + name + " {'");
    }

    void check_setting(const ConfValue& setting, const std::string& path) {
        const auto& [key, value, number] = setting;
        const auto rule = corosync_setting(path, key);
        const std::string_view line = lines_[number - 1];
        const std::size_t colon = line.find(':');
        if (value.empty()) {
            add(Kind::Value, number, "'" + key + "' has no value",
                "add a value on the same line, or remove the line");
            return;
        }
        if (value.find('#') != std::string::npos) {
            add(Kind::Value, number,
                "corosync would read the comment as part of the value of '" + key + "'",
                "move the comment to a line of its own");
            return;
        }
        if (is_blank(line[colon - 1]) || !is_blank(line[colon + 1])) {
            add(Kind::Proxmox, number,
                "Proxmox VE cannot read '" + key + "' with this spacing around the colon",
                "write '" + key + ": " + value + "'");
        }
        if (rule) {
            check_value(setting, *rule);
        } else {
            add(Kind::Unknown, number,
                "corosync does not know '" + key + "' " +
                    (path.empty() ? "outside a section" : "in section " + path) +
                    " and would ignore it",
                "check its spelling and position against corosync.conf(5)");
        }
    }

    void check_value(const ConfValue& setting, const SettingRule& rule) {
        const auto& [key, value, number] = setting;
        const std::string invalid = "invalid value '" + value + "' for '" + key + "'";
        const bool is_command = key.starts_with("exec_");
        if (!satisfies(rule, value)) {
            add(Kind::Value, number,
                key == "secauth" ? invalid + ": corosync would disable encryption" : invalid,
                rule.type == SettingType::Number
                    ? "use a decimal number without a unit, sign or leading zero"
                    : "use one of: " + std::string(rule.choices));
        } else if (!is_command && value.find_first_of("\"';") != std::string::npos) {
            add(Kind::Value, number, invalid + ": quotes and semicolons are part of the value",
                "remove them");
        } else if (value.find_first_of(" \t") != std::string::npos || value == "}") {
            const bool takes_words = is_command || key == "auto_tie_breaker_node";
            add(takes_words ? Kind::Proxmox : Kind::Value, number,
                "Proxmox VE cannot read the value of '" + key + "', which is not a single word",
                "use a value without spaces");
        }
    }

    void check_version(const ConfSection& totem) {
        const auto setting = std::ranges::find(totem.values, "config_version", &ConfValue::key);
        if (setting == totem.values.end()) return;
        const auto offset =
            static_cast<std::size_t>(lines_[setting->line - 1].data() - text_.data());
        const std::string_view before = text_.substr(0, offset);
        // The second search also finds a version of 0, for which the first returns nothing.
        if (!config_version_of(before) &&
            config_version_of(std::string(before) + "\nconfig_version: 1")) {
            return;
        }
        const std::string_view up_to = before.substr(0, before.find("config_version"));
        add(Kind::Value, static_cast<std::size_t>(std::ranges::count(up_to, '\n')) + 1,
            "pmxcfs and cfsgated use the first 'config_version:' in the file, even in a comment",
            "remove or reword the line");
    }

    void check_node_names(const ConfSection& nodes) {
        std::set<std::string> names;
        for (const ConfSection& node : nodes.sections) {
            const std::string name = node.value("name", node.value("ring0_addr"));
            if (node.name != "node" || names.insert(name).second) continue;
            add(Kind::Value, node.blocks.front().first, "two nodes are named '" + name + "'",
                "give each node its host name");
        }
    }

    void check_interfaces(const ConfSection& root) {
        const ConfSection& totem = root.section("totem");
        const std::set<unsigned> links = links_in(members_of(root));
        std::set<std::uint64_t> described;
        for (const ConfSection& section : totem.sections) {
            if (section.name != "interface") continue;
            const std::size_t line = section.blocks.front().first;
            const auto link = static_cast<unsigned>(section.number("linknumber", 0));
            const std::string name = "link " + std::to_string(link);
            if (!described.insert(link).second) {
                add(Kind::Value, line, "a second interface section overrides settings of " + name,
                    "merge the sections, or correct 'linknumber'");
            } else if (!links.contains(link)) {
                add(Kind::Value, line, "no node has an address on " + name,
                    "remove the interface section, or correct 'linknumber'");
            } else if (section.value("linknumber", section.value("ringnumber")).empty()) {
                add(Kind::Proxmox, line,
                    "Proxmox VE cannot match an interface without 'linknumber'",
                    "add 'linknumber: 0'");
            }
        }
        for (const unsigned link : links) {
            if (described.empty() || described.contains(link)) continue;
            add(Kind::Proxmox, totem.blocks.front().first,
                "Proxmox VE refuses joins while link " + std::to_string(link) +
                    " has no interface section",
                "add one with 'linknumber: " + std::to_string(link) + "'");
        }
    }

    std::string_view text_;
    std::vector<std::string_view> lines_;
    std::set<std::size_t> garbled_;  ///< lines already reported for their characters
    std::vector<Misreading> found_;
};

}  // namespace

std::vector<Misreading> find_misreadings(std::string_view text) {
    const auto root = parse_as_corosync(text);
    return root ? ConfLinter(text).run(*root) : std::vector<Misreading>();
}

std::vector<Misreading> new_misreadings(std::string_view before, std::string_view after) {
    std::multiset<std::string> known;
    for (Misreading& old : find_misreadings(before)) known.insert(std::move(old.text));
    std::vector<Misreading> added;
    for (Misreading& one : find_misreadings(after)) {
        if (known.extract(one.text).empty()) added.push_back(std::move(one));
    }
    return added;
}

std::string located_text(const Misreading& misreading) {
    return "line " + std::to_string(misreading.line) + ": " + misreading.text;
}

}  // namespace cfsgate::clients
