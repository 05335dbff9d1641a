// SPDX-License-Identifier: Apache-2.0
// What a change set does to the entries of shared files.
#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "store/base/display.h"
#include "store/changeset/change_set.h"
#include "store/pve/firewall.h"
#include "store/pve/json_references.h"
#include "store/pve/second_factors.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"

namespace cfsgate::store {
namespace {

constexpr const char* kSubnetFile = "sdn/subnets.cfg";
constexpr const char* kIpamFile = "sdn/pve-ipam-state.json";

/// The text of each entry by its label, which ends with its name, as in "user kim@pve".
std::map<std::string, std::string_view> entries_in(const std::string& path, std::string_view text) {
    std::map<std::string, std::string_view> entries;
    if (path == pve::kUserFile) {
        for (const std::string_view line : pve::split_lines(text)) {
            const auto fields = pve::split_fields(line, ':');
            if (fields.size() < 2 || line.starts_with('#')) continue;
            const std::string label = std::string(fields[0]) + " " + std::string(fields[1]);
            entries[fields[0] == "acl" ? std::string(pve::trim(line)) : label] = pve::trim(line);
        }
    } else if (path.ends_with(".fw")) {
        for (const std::string& label : pve::parse_firewall_config(text).defined) entries[label];
    } else if (!is_secret_path(path) && !guest_of(path)) {
        const bool has_types = !path.starts_with("mapping/");
        const auto headers = has_types ? pve::Headers::TypeAndName : pve::Headers::NameOnly;
        // The built-in realms exist without a section. Proxmox VE saves them with just a comment.
        if (path == kRealmFile) entries = {{"pam pam", ""}, {"pve pve", ""}};
        for (const pve::Section& section : pve::parse_section_config(text, headers).sections) {
            // A line "KEY: VALUE" looks like a header too.
            if (section.properties.empty()) continue;
            if (path == kRealmFile && (section.name == "pam" || section.name == "pve") &&
                section.properties.size() == 1 && section.find("comment") != nullptr) {
                continue;
            }
            entries[(has_types ? section.type : "mapping") + " " + std::string(section.name)] =
                pve::trim(section.text);
        }
    }
    return entries;
}

/// `removed` has the labels by their names in lower case.
void name_references(const PathListing& tree, const std::map<std::string, std::string>& removed,
                     Plan& plan) {
    for (const auto& [path, entry] : tree) {
        if (is_routine_path(path) || is_secret_path(path)) continue;
        const std::string text = pve::to_lower(entry.content);
        std::set<std::string> labels;
        for (const std::string_view word : pve::split_words(text, " \t\r\n,;:=/+![]\"")) {
            const std::string_view model = word.starts_with("custom-") ? word.substr(7) : word;
            for (const std::string_view name : {word, model, word.substr(word.rfind('@') + 1)}) {
                const auto found = removed.find(std::string(name));
                if (found != removed.end()) labels.insert(found->second);
            }
        }
        const auto vmid = guest_of(path);
        for (const std::string& label : labels) {
            plan.effects.push_back((vmid ? "guest " + std::to_string(*vmid) + ": " : "") + path +
                                   " still mentions " + label + ", which is removed");
        }
    }
}

void check_logins(const ChangeSet& changes, Plan& plan) {
    const auto logins = [&](const auto& content) {
        return pve::enabled_logins({content(pve::kUserFile), content(kRealmFile),
                                    content(kPasswordFile), content(kTokenSecretFile)},
                                   changes.facts.time);
    };
    auto present = logins([&](const char* path) { return content_at(changes.now, path); });
    // The loss of a whole file revokes nothing.
    auto unrevoked = logins([&](const char* path) {
        return changes.now.contains(path) ? content_at(changes.now, path)
                                          : changes.content_after(path);
    });
    const auto had_password = pve::users_with_passwords(content_at(changes.source, kPasswordFile));
    std::vector<std::string> revoked;
    for (const auto& [name, has_secret] :
         logins([&](const char* path) { return changes.content_after(path); })) {
        if (has_secret ? present[name] : present.contains(name)) continue;
        if (has_secret) {
            plan.effects.push_back("login " + name + " becomes valid");
            if (!unrevoked[name]) revoked.push_back(name);
        } else if (!name.ends_with("@pve")) {
            plan.effects.push_back(
                "token " + name +
                " comes back without its secret; replace it with pveum user token");
        } else if (had_password.contains(name)) {
            plan.effects.push_back("user " + name +
                                   " comes back without a password; set one with pveum passwd");
        }
    }
    if (revoked.empty() || changes.proposal.may_revive_logins) return;
    plan.refuse(PlanRefusal::Check::Logins,
                "this would enable logins that may have been revoked: " + joined(revoked));
}

/// Proxmox VE allocates no address in a subnet that its IPAM database lacks, and cannot create a
/// subnet that it still has.
void check_subnet(const ChangeSet& changes, const std::string& label, Plan& plan) {
    const std::string id = label.substr(label.rfind(' ') + 1);
    if (pve::has_ipam_subnet(content_at(changes.source, kIpamFile), id) ==
        pve::has_ipam_subnet(changes.content_after(kIpamFile), id)) {
        return;
    }
    plan.refuse(PlanRefusal::Check::Sdn, "this would add or remove " + label +
                                             " without its entry in " + kIpamFile +
                                             "; use pvesh, or first restore that file by " +
                                             "name, which rewinds all address allocations");
}

/// Names a storage or an API token that gets the source's settings, but keeps another secret.
void check_secret(const ChangeSet& changes, const std::string& label, bool is_storage, Plan& plan) {
    const std::string name = label.substr(label.rfind(' ') + 1);
    const std::string file = is_storage ? "priv/storage/" + name + ".pw" : kTokenSecretFile;
    const auto earlier = pve::split_lines(content_at(changes.source, file));
    for (const std::string_view line : pve::split_lines(changes.content_after(file))) {
        if (!earlier.empty() && (is_storage || line.starts_with(name + " ")) &&
            std::ranges::count(earlier, line) == 0)
            return plan.effects.push_back(label + " gets old settings, but keeps its new secret");
    }
}

}  // namespace

void check_entries(const ChangeSet& changes, Plan& plan) {
    std::map<std::string, std::string> removed;
    for (const auto& target : changes.targets) {
        const std::string& path = target.first;
        const auto before = entries_in(path, content_at(changes.now, path));
        const auto after = entries_in(path, changes.content_after(path));
        auto all = before;
        all.insert(after.begin(), after.end());
        for (const auto& [label, text] : all) {
            const bool is_kept = before.contains(label) && after.contains(label);
            if (is_kept && text == after.at(label)) continue;
            const char* const verb = after.contains(label) ? ": adds " : ": removes ";
            if (path == pve::kUserFile || path == kRealmFile)
                plan.effects.push_back(path + (is_kept ? ": changes " : verb) + label);
            if (after.contains(label) && (path == pve::kStorageFile || label.starts_with("token ")))
                check_secret(changes, label, path == pve::kStorageFile, plan);
            if (path == kSubnetFile && !is_kept) check_subnet(changes, label, plan);
            const std::string name = pve::to_lower(label.substr(label.rfind(' ') + 1));
            if (!after.contains(label) && !pve::is_digits(name)) removed[name] = label;
        }
    }
    if (!removed.empty()) name_references(changes.tree_after(), removed, plan);
    check_logins(changes, plan);
}

}  // namespace cfsgate::store
