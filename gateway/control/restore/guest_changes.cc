// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/guest_changes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "store/model/path.h"
#include "store/pve/file_table.h"
#include "store/pve/guest_config.h"
#include "store/pve/guest_resources.h"
#include "store/pve/ha_config.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

using store::FileText;

/// The files that the operations touch, as they are afterwards.
Result<std::map<std::string, FileText>> files_after(const store::ReadView& now,
                                                    const std::vector<Operation>& operations) {
    std::map<std::string, FileText> files;
    for (const Operation& operation : operations) {
        if (const auto* write = std::get_if<WriteFile>(&operation)) {
            if (parse_guest_path(write->path)) files[write->path] = write->data;
        } else if (const auto* create = std::get_if<CreateFile>(&operation)) {
            files[create->path] = "";
        } else if (const auto* removal = std::get_if<Delete>(&operation)) {
            files[removal->path].reset();
        } else if (const auto* rename = std::get_if<Rename>(&operation)) {
            files[rename->target] = CFSGATE_TRY(store::file_text(now, rename->path));
            files[rename->path].reset();
        }
    }
    return files;
}

struct PlacedGuest {
    std::string path;
    std::string node;
    pve::Guest guest;
};

/// "scsi0=local-lvm:vm-100-disk-0", for the disks of the current configuration and unused ones.
std::set<std::string> disks_of(const pve::Guest& guest) {
    pve::Guest current = guest;
    const std::size_t sections = ("\n" + guest.configuration).find("\n[");
    current.configuration = guest.configuration.substr(0, sections);
    std::set<std::string> disks{guest.folder};
    for (const pve::Resource& resource : pve::resources_of(current)) {
        if (resource.content == "iso") continue;
        if (resource.is_disk() || resource.kind == pve::Resource::Kind::HostPath) {
            disks.insert(resource.key + "=" + resource.name);
        }
    }
    return disks;
}

std::set<std::string> snapshots_of(const pve::Guest& guest) {
    std::set<std::string> names;
    for (const pve::GuestSection& section : pve::parse_guest_config(guest).sections) {
        if (section.kind == pve::GuestSection::Kind::Snapshot) names.emplace(section.name);
    }
    return names;
}

bool has_lock_setting(const pve::Guest& guest) {
    const pve::GuestConfig config = pve::parse_guest_config(guest);
    const auto& settings = config.sections.front().settings;
    return std::any_of(settings.begin(), settings.end(),
                       [](const auto& setting) { return setting.key == "lock"; });
}

GuestChange::Kind difference(const std::optional<PlacedGuest>& is,
                             const std::optional<PlacedGuest>& will_be) {
    if (!is) return GuestChange::Kind::Recreated;
    if (!will_be) return GuestChange::Kind::Deleted;
    if (disks_of(is->guest) != disks_of(will_be->guest)) return GuestChange::Kind::Disks;
    if (snapshots_of(is->guest) != snapshots_of(will_be->guest))
        return GuestChange::Kind::Snapshots;
    return GuestChange::Kind::Settings;
}

}  // namespace

std::string GuestChange::key() const {
    return std::to_string(vmid) + ":" + node + ":" + std::string(to_string(kind));
}

std::string_view to_string(GuestChange::Kind kind) {
    switch (kind) {
        case GuestChange::Kind::Settings: return "settings";
        case GuestChange::Kind::Snapshots: return "snapshots";
        case GuestChange::Kind::Disks: return "disks";
        case GuestChange::Kind::Recreated: return "recreated";
        case GuestChange::Kind::Deleted: return "deleted";
    }
    return "unknown";
}

Result<std::vector<GuestChange>> guest_changes(
    const store::ReadView& now, const std::vector<Operation>& operations,
    const std::function<std::optional<bool>(std::uint32_t vmid)>& is_running) {
    std::map<std::uint32_t, std::pair<std::optional<PlacedGuest>, std::optional<PlacedGuest>>>
        guests;
    for (const auto& [path, after] : CFSGATE_TRY(files_after(now, operations))) {
        const auto place = parse_guest_path(path);
        if (!place) continue;
        const pve::Guest guest{std::to_string(place->vmid),
                               std::string(guest_directory(place->type)), ""};
        const FileText before = CFSGATE_TRY(store::file_text(now, path));
        if (!before && !after) continue;
        auto& [is, will_be] = guests[place->vmid];
        if (before)
            is.emplace(PlacedGuest{path, std::string(place->node), guest}).guest.configuration =
                *before;
        if (after)
            will_be.emplace(PlacedGuest{path, std::string(place->node), guest})
                .guest.configuration = *after;
    }

    const std::string managed =
        CFSGATE_TRY(store::file_text(now, pve::kHaResourcesFile)).value_or("");
    std::vector<GuestChange> changes;
    for (const auto& [vmid, sides] : guests) {
        const PlacedGuest& placed = sides.first ? *sides.first : *sides.second;
        GuestChange change{vmid, placed.node, pve::lock_of(placed.path).local,
                           difference(sides.first, sides.second)};
        if (sides.first) {
            change.is_moved = sides.second && sides.second->node != placed.node;
            const std::optional<bool> running = is_running(vmid);
            if (running.value_or(false)) change.in_use.emplace_back("running");
            // pvestatd falls silent when a storage hangs.
            if (!running && now.resolve("nodes/" + placed.node + "/lrm_status"))
                change.in_use.emplace_back("possibly running");
            if (has_lock_setting(placed.guest)) change.in_use.emplace_back("locked");
            if (!pve::ha_resource_of(placed.guest.id, managed).empty()) {
                change.in_use.emplace_back("HA-managed");
            }
        }
        changes.push_back(std::move(change));
    }
    return changes;
}

std::string override_needed(const std::vector<GuestChange>& changes) {
    std::string text;
    for (const GuestChange& change : changes) {
        if (!change.needs_override()) continue;
        text += text.empty() ? "this would " : ", and ";
        text += change.is_moved                             ? "move"
                : change.kind == GuestChange::Kind::Deleted ? "delete"
                                                            : "change the disks of";
        text += " guest " + std::to_string(change.vmid);
        for (std::size_t i = 0; i < change.in_use.size(); ++i) {
            text += (i == 0 ? " (" : ", ") + change.in_use[i];
        }
        text += ")";
    }
    if (text.empty()) return text;
    return text +
           "; nothing was changed; leave that out with a narrower path (merge: --keep), or add "
           "--force";
}

}  // namespace cfsgate::gateway::daemon
