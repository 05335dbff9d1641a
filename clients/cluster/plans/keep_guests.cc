// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/keep_guests.h"

#include <algorithm>
#include <optional>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/section_text.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr std::string_view kNodesKey = "nodes";

/// Of two sections with one name, Proxmox VE uses the last.
TextSection* find_storage(std::vector<TextSection>& sections, const std::string& name) {
    const auto found =
        std::find_if(sections.rbegin(), sections.rend(),
                     [&](const TextSection& one) { return !one.type.empty() && one.name == name; });
    return found == sections.rend() ? nullptr : &*found;
}

/// Without comments, and without the nodes for which it is.
std::set<std::string> meaning_of(const TextSection& section) {
    std::set<std::string> meaning{section.type};
    for (const std::string& line : section.lines) {
        if (line.empty()) break;
        const KeyValue pair = key_value_in(line);
        if (!pair.key.empty() && pair.key != kNodesKey) meaning.insert(pair.key + " " + pair.value);
    }
    return meaning;
}

void limit_to(TextSection& section, const std::string& nodes) {
    std::erase_if(section.lines,
                  [](const std::string& line) { return key_value_in(line).key == kNodesKey; });
    section.lines.insert(section.lines.begin() + 1, "\tnodes " + nodes);
}

/// The VMID in a volume's name is its owner: destroying the cluster's guest could delete it.
Problem cannot_renumber(const Guest& guest, const std::vector<std::string>& volumes) {
    const std::string restore = guest.folder == "lxc" ? "pct restore" : "qmrestore";
    return {"",
            "the cluster already uses VMID " + guest.id + ", and --renumber cannot change the " +
                "VMID of a guest that has volumes: " + joined(volumes),
            "back up the guest (vzdump), restore it under a VMID that is free here and in the "
            "cluster (" +
                restore + "), destroy the original, then join again"};
}

}  // namespace

std::string saved_text(const OwnGuests& own) {
    json guests = json::array();
    for (const Guest& guest : own.guests) {
        guests.push_back({{"id", guest.id},
                          {"folder", guest.folder},
                          {"configuration", encode_base64(guest.configuration)},
                          {"firewall", encode_base64(guest.firewall)}});
    }
    json rules = json::object();
    for (const auto& [id, text] : own.rules) rules[id] = encode_base64(text);
    return json{{"guests", std::move(guests)},
                {"storages", encode_base64(own.storages)},
                {"rules", std::move(rules)}}
        .dump();
}

Result<OwnGuests> read_own_guests(std::string_view text) {
    const json saved = json::parse(text, nullptr, false);
    if (!saved.is_object()) return fail(Errno::Invalid, "no guests of an interrupted join");
    OwnGuests own;
    own.storages = CFSGATE_TRY(decode_base64(text_field(saved, {"storages"})));
    for (const json& one : list_field(saved, {"guests"})) {
        Guest guest;
        guest.id = text_field(one, {"id"});
        guest.folder = text_field(one, {"folder"});
        guest.configuration = CFSGATE_TRY(decode_base64(text_field(one, {"configuration"})));
        guest.firewall = CFSGATE_TRY(decode_base64(text_field(one, {"firewall"})));
        own.guests.push_back(std::move(guest));
    }
    const json& rules = field(saved, {"rules"});
    for (const auto& [id, encoded] : rules.items())
        own.rules[id] = CFSGATE_TRY(decode_base64(text_field(rules, {id.c_str()})));
    return own;
}

void leave_missing(OwnGuests& own, const std::vector<Guest>& there) {
    std::erase_if(own.guests, [&](const Guest& one) {
        auto found = std::find_if(there.begin(), there.end(),
                                  [&](const Guest& other) { return other.id == one.id; });
        if (found == there.end()) {  // it may have got another id
            found = std::find_if(there.begin(), there.end(), [&](const Guest& other) {
                return other.configuration == one.configuration;
            });
        }
        if (found == there.end()) return false;
        // Rules that are there may have been changed since.
        if (found->firewall.empty() && !one.firewall.empty()) own.rules[found->id] = one.firewall;
        return true;
    });
}

Result<std::string> with_storages(const std::string& node, const std::string& own,
                                  const std::string& cluster,
                                  const std::vector<std::string>& names) {
    std::vector<TextSection> ours = read_sections(own);
    std::vector<TextSection> theirs = read_sections(cluster);
    bool is_changed = false;
    for (const std::string& name : names) {
        TextSection* const here = find_storage(ours, name);
        if (here == nullptr) continue;  // such as `local`, which needs no section
        TextSection* const there = find_storage(theirs, name);
        if (there == nullptr) {
            limit_to(*here, node);
            here->lines.resize(here->end());
            end_last_section(theirs);
            theirs.push_back(*here);
            end_last_section(theirs);
            is_changed = true;
            continue;
        }
        if (meaning_of(*here) != meaning_of(*there)) {
            return fail(Errno::Exists, "the storage " + name + " is another one in the cluster");
        }
        const std::string nodes = there->value(kNodesKey);
        if (nodes.empty() || contains(list_items(nodes), node)) continue;
        limit_to(*there, nodes + "," + node);
        is_changed = true;
    }
    return is_changed ? to_text(theirs) : cluster;
}

KeptGuests keep_guests(const std::string& node, const OwnGuests& own, const GuestWorld& cluster,
                       TakenIds taken) {
    KeptGuests kept;
    kept.own = saved_text(own);
    std::set<std::uint64_t> ids = cluster.ids;
    for (const Guest& guest : own.guests) ids.insert(parse_number(guest.id).value_or(0));
    std::set<std::string> storages;
    std::string in_the_way;
    for (const auto& [id, rules] : own.rules)
        kept.actions.emplace_back(WriteTreeFile{firewall_file_of(id), rules});
    for (const Guest& guest : own.guests) {
        std::string id = guest.id;
        if (cluster.ids.contains(parse_number(id).value_or(0))) {
            if (const auto volumes = volumes_of(guest); !volumes.empty()) {
                kept.problems.push_back(cannot_renumber(guest, volumes));
                continue;
            }
            const auto free = next_free_id(ids, id_range_in(cluster.datacenter));
            if (taken == TakenIds::Refuse || !free) {
                in_the_way += (in_the_way.empty() ? "" : ", ") + id;
                continue;
            }
            ids.insert(*free);
            id = std::to_string(*free);
            kept.notes.push_back("guest " + guest.id + " is guest " + id + " now");
            if (guest.runs) {
                kept.problems.push_back(
                    {"running",
                     "guest " + guest.id + " runs, and would be guest " + id +
                         ", which seems to be off: started once more it destroys its disks",
                     "stop it before"});
            }
        }
        // This is refused if a guest of another node has got the id meanwhile. So it comes before the rules: those
        // would replace the other guest's.
        kept.actions.emplace_back(WriteTreeFile{
            "nodes/" + node + "/" + guest.folder + "/" + id + ".conf", guest.configuration});
        if (!guest.firewall.empty())
            kept.actions.emplace_back(WriteTreeFile{firewall_file_of(id), guest.firewall});
        for (std::string& name : storages_of(guest)) storages.insert(std::move(name));
    }
    if (!in_the_way.empty()) {
        kept.problems.push_back({"", "the cluster has guests with these ids already: " + in_the_way,
                                 "give those of this host new ids: --renumber"});
    }
    const bool has_rules = std::any_of(own.guests.begin(), own.guests.end(),
                                       [](const Guest& guest) { return !guest.firewall.empty(); });
    if (has_rules) {
        kept.notes.emplace_back(
            "groups and aliases of this host's firewall/cluster.fw stay behind; rules of its "
            "guests may need them");
    }
    const std::vector<std::string> names(storages.begin(), storages.end());
    const auto shared = with_storages(node, own.storages, cluster.storages, names);
    if (!shared) {
        kept.problems.push_back(
            {"", shared.error().detail,
             "give it another name on this host, in storage.cfg and in its guests"});
    } else if (*shared != cluster.storages) {
        kept.actions.emplace_back(ShareStorages{node, own.storages, names});
    }
    return kept;
}

}  // namespace cfsgate::clients
