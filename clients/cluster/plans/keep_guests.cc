// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/keep_guests.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/pve/datacenter.h"
#include "store/pve/firewall.h"
#include "store/pve/guest_comparison.h"
#include "store/pve/guest_import.h"
#include "store/pve/guest_resources.h"
#include "store/pve/storage_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// The VMID in a volume's name is its owner: destroying the cluster's guest could delete it.
Problem cannot_renumber(const Guest& guest, const std::vector<std::string>& volumes, bool saved) {
    const std::string restore = guest.is_container() ? "pct restore" : "qmrestore";
    // A saved guest is in no tree, so it cannot be backed up.
    return {"",
            "the cluster already uses VMID " + guest.id + ", and --renumber cannot change the " +
                "VMID of a guest that has volumes: " + joined(volumes),
            saved ? "back up the cluster's guest (vzdump), restore it under a free VMID, destroy "
                    "the old one but not its unreferenced disks, then join again"
                  : "back up the guest (vzdump), restore it under a VMID that is free here and in "
                    "the cluster (" +
                        restore + "), destroy the old guest, then join again"};
}

/// An imported guest may have been changed since, but a new one may also have taken its VMID.
bool is_imported_as(const Guest& saved, const Guest& found) {
    if (saved.id != found.id) return saved.configuration == found.configuration;  // renumbered
    const auto own = pve::owned_volumes(saved);
    const bool shares = std::ranges::find_first_of(own, pve::owned_volumes(found)) != own.end();
    const auto by_volumes = shares ? pve::Identity::Same : pve::Identity::Unknown;
    return pve::identity_of_guests(saved, found, by_volumes) == pve::Identity::Same;
}

/// The VMID of each guest that can be imported, by its current one.
std::map<std::string, std::string> assign_vmids(const OwnGuests& own, const GuestWorld& cluster,
                                                TakenIds taken, KeptGuests& kept) {
    std::map<std::string, std::string> vmids;
    std::set<std::uint64_t> used = cluster.ids;
    for (const Guest& guest : own.guests) used.insert(parse_number(guest.id).value_or(0));
    std::vector<std::string> conflicts;
    for (const Guest& guest : own.guests) {
        if (!cluster.ids.contains(parse_number(guest.id).value_or(0))) {
            vmids[guest.id] = guest.id;
            continue;
        }
        if (const auto volumes = pve::owned_volumes(guest); !volumes.empty()) {
            kept.problems.push_back(cannot_renumber(guest, volumes, own.is_saved));
            continue;
        }
        const auto free = pve::next_free_vmid(used, pve::vmid_range(cluster.datacenter));
        if (taken == TakenIds::Refuse || !free) {
            conflicts.push_back(guest.id);
            continue;
        }
        used.insert(*free);
        const std::string& vmid = vmids[guest.id] = std::to_string(*free);
        kept.notes.push_back("guest " + guest.id + " now has VMID " + vmid);
        if (!guest.runs) continue;
        kept.problems.push_back({"running",
                                 "guest " + guest.id + " is running; as VMID " + vmid +
                                     " it would appear stopped and could be started twice",
                                 "shut it down first"});
    }
    if (!conflicts.empty()) {
        kept.problems.push_back({"", "the cluster already uses these VMIDs: " + joined(conflicts),
                                 taken == TakenIds::Refuse
                                     ? "assign new VMIDs to this host's guests: --renumber"
                                     : "extend the next-id range in the cluster's datacenter.cfg"});
    }
    return vmids;
}

void import_dependencies(const std::string& node, pve::GuestImport import, KeptGuests& kept) {
    for (pve::Addition& addition : import.additions) {
        kept.actions.emplace_back(
            ImportEntries{std::move(addition.path), std::move(addition.text), node});
    }
    for (const std::string& conflict : import.conflicts) {
        kept.problems.push_back({"", conflict,
                                 "correct storage.cfg so that both definitions match, or rename "
                                 "the storage on this host, in storage.cfg and in its guests"});
    }
    if (!import.missing.empty()) {
        kept.problems.push_back({"dependencies",
                                 "joining discards definitions that this host's guests need: " +
                                     joined(import.missing, "; "),
                                 "create them in the cluster first, then override this check"});
    }
    append(kept.warnings, std::move(import.warnings));
}

json encode_texts(const auto& texts) {
    json encoded = json::object();
    for (const auto& [key, text] : texts) encoded[key] = encode_base64(text);
    return encoded;
}

Status decode_texts(const json& encoded, auto& texts) {
    for (const auto& [key, value] : encoded.items()) {
        texts[key] = CFSGATE_TRY(decode_base64(text_field(encoded, {key.c_str()})));
    }
    return {};
}

}  // namespace

Result<OwnGuests> with_dependencies(
    std::vector<Guest> guests, const std::function<Result<std::string>(const std::string&)>& read) {
    OwnGuests own{std::move(guests), ""};
    own.storages = CFSGATE_TRY(read(pve::kStorageFile));
    for (const std::string& path : pve::files_for_import(own.storages)) {
        std::string text = CFSGATE_TRY(read(path));
        if (!text.empty()) own.files[path] = std::move(text);
    }
    return own;
}

std::string saved_text(const OwnGuests& own) {
    json guests = json::array();
    for (const Guest& guest : own.guests) {
        guests.push_back({{"id", guest.id},
                          {"folder", guest.folder},
                          {"configuration", encode_base64(guest.configuration)},
                          {"firewall", encode_base64(guest.firewall)}});
    }
    return json{{"guests", std::move(guests)},
                {"storages", encode_base64(own.storages)},
                {"rules", encode_texts(own.rules)},
                {"files", encode_texts(own.files)}}
        .dump(-1, ' ', false, json::error_handler_t::replace);
}

Result<OwnGuests> read_own_guests(std::string_view text) {
    const json saved = parse_json(text);
    if (!saved.is_object()) {
        return fail(Errno::Invalid, "cannot parse the guests saved by an interrupted join");
    }
    OwnGuests own;
    own.is_saved = true;
    own.storages = CFSGATE_TRY(decode_base64(text_field(saved, {"storages"})));
    for (const json& one : list_field(saved, {"guests"})) {
        Guest guest;
        guest.id = text_field(one, {"id"});
        guest.folder = text_field(one, {"folder"});
        guest.configuration = CFSGATE_TRY(decode_base64(text_field(one, {"configuration"})));
        guest.firewall = CFSGATE_TRY(decode_base64(text_field(one, {"firewall"})));
        own.guests.push_back(std::move(guest));
    }
    CFSGATE_TRY(decode_texts(field(saved, {"rules"}), own.rules));
    CFSGATE_TRY(decode_texts(field(saved, {"files"}), own.files));
    return own;
}

void leave_missing(OwnGuests& own, std::vector<Guest> there) {
    const auto imported = std::erase_if(own.guests, [&](const Guest& one) {
        const auto found = std::ranges::find_if(there, std::bind_front(is_imported_as, one));
        if (found == there.end()) return false;
        // Existing rules may have been changed since.
        if (found->firewall.empty() && !one.firewall.empty()) own.rules[found->id] = one.firewall;
        there.erase(found);  // Two saved guests can have the same configuration.
        return true;
    });
    // Backup jobs are imported before the first guest.
    if (imported == 0) return;
    own.files.erase(pve::kJobsFile);
    own.files.erase(pve::kCronFile);
}

Status check_unchanged(const OwnGuests& planned, const OwnGuests& now) {
    const auto text = [](const Guest& one) {
        return std::tie(one.id, one.folder, one.configuration, one.firewall);
    };
    const bool all = now.storages != planned.storages || now.files != planned.files;
    std::vector<Guest> changed;
    for (const Guest& one : now.guests) {
        if (all || std::ranges::count(planned.guests, text(one), text) == 0) changed.push_back(one);
    }
    for (const Guest& one : planned.guests) {
        if (std::ranges::count(now.guests, one.id, &Guest::id) == 0) changed.push_back(one);
    }
    if (changed.empty()) return {};
    return fail(Errno::Busy, "these guests or their dependencies changed during the join: " +
                                 ids_of(changed) + "; join again with --keep-guests");
}

KeptGuests keep_guests(const std::string& node, const OwnGuests& own, const GuestWorld& cluster,
                       TakenIds taken) {
    KeptGuests kept;
    kept.own = saved_text(own);
    kept.is_saved = own.is_saved;
    const auto vmids = assign_vmids(own, cluster, taken, kept);
    std::vector<Guest> guests = own.guests;
    std::erase_if(guests, [&](const Guest& guest) { return !vmids.contains(guest.id); });
    pve::Files files = own.files;
    files[pve::kStorageFile] = own.storages;
    import_dependencies(node, pve::plan_guest_import(node, guests, vmids, files, cluster.storages),
                        kept);
    for (const auto& [vmid, rules] : own.rules) {
        kept.actions.emplace_back(WriteTreeFile{pve::firewall_file_of(vmid), rules});
    }
    for (Guest& guest : guests) {
        guest.id = vmids.at(guest.id);
        // This fails if another node has taken the VMID in the meantime, so it precedes the
        // firewall rules, which would replace those of the other guest.
        kept.actions.emplace_back(WriteTreeFile{guest.path_on(node), guest.configuration});
        if (guest.firewall.empty()) continue;
        kept.actions.emplace_back(WriteTreeFile{pve::firewall_file_of(guest.id), guest.firewall});
    }
    return kept;
}

}  // namespace cfsgate::clients
