// SPDX-License-Identifier: Apache-2.0
// What a change set does to guests.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "store/base/display.h"
#include "store/changeset/change_set.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/firewall.h"
#include "store/pve/guest_comparison.h"
#include "store/pve/guest_progress.h"
#include "store/pve/guest_resources.h"
#include "store/pve/ha_config.h"
#include "store/pve/references.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/user_config.h"

namespace cfsgate::store {
namespace {

using RefusedBy = PlanRefusal::Check;

std::optional<pve::Guest> guest_in(const PathListing& tree, const GuestPaths& paths,
                                   std::uint32_t vmid) {
    const auto found = paths.find(vmid);
    if (found == paths.end()) return {};
    return pve::Guest{std::to_string(vmid),
                      std::string(guest_directory(parse_guest_path(found->second).value().type)),
                      std::string(content_at(tree, found->second))};
}

GuestChange::Kind kind_of_change(const std::optional<pve::Guest>& is,
                                 const std::optional<pve::Guest>& will_be) {
    if (!is) return GuestChange::Kind::Recreated;
    if (!will_be) return GuestChange::Kind::Deleted;
    if (!pve::has_same_disks(*is, *will_be)) return GuestChange::Kind::Disks;
    return pve::has_same_snapshots(*is, *will_be) ? GuestChange::Kind::Settings
                                                  : GuestChange::Kind::Snapshots;
}

bool can_hold(const pve::Storage& storage, const std::string& node,
              const std::set<std::string>& content) {
    return !storage.is_disabled && storage.is_available_on(node) &&
           std::ranges::includes(storage.content, content);
}

/// A guest does not start without its ISO image or hook script either.
bool is_needed(const pve::Resource& resource) {
    return resource.is_disk() || (resource.is_active && !resource.content.empty());
}

/// A storage that is defined now, and on which a guest has volumes afterwards.
struct StorageUse {
    std::uint32_t vmid = 0;
    std::string storage;
    bool is_taken = false;  ///< it can no longer hold those volumes
    bool is_redefined = false;
};

std::vector<StorageUse> storage_uses(const PathListing& now, const PathListing& after) {
    const pve::Storages present = pve::parse_storages(content_at(now, pve::kStorageFile));
    const pve::Storages wanted = pve::parse_storages(content_at(after, pve::kStorageFile));
    const GuestPaths existing = guest_paths_in(now);
    const GuestPaths guests = guest_paths_in(after);
    std::vector<StorageUse> uses;
    for (const auto& [vmid, path] : guests) {
        std::map<std::string, std::set<std::string>> contents;
        for (const pve::Resource& resource :
             pve::resources_of(guest_in(after, guests, vmid).value())) {
            if (is_needed(resource) && present.contains(resource.storage))
                contents[resource.storage].insert(resource.content);
        }
        const std::string node(parse_guest_path(path).value().node);
        for (const auto& [name, content] : contents) {
            const pve::Storage& is = present.at(name);
            const auto will_be = wanted.find(name);
            StorageUse& use = uses.emplace_back(StorageUse{vmid, name});
            const bool is_usable = existing.contains(vmid) && can_hold(is, node, content);
            use.is_taken =
                will_be == wanted.end() || (is_usable && !can_hold(will_be->second, node, content));
            use.is_redefined =
                !use.is_taken && (will_be->second.nodes != is.nodes ||
                                  !pve::storage_differences(is, will_be->second, content).empty());
        }
    }
    return uses;
}

class EffectFinder {
public:
    EffectFinder(const ChangeSet& changes, Plan& plan) : changes_(changes), plan_(plan) {}

    void run() {
        std::set<std::uint32_t> guests;
        for (const auto& target : changes_.targets) {
            const std::string& path = target.first;
            if (const auto guest = parse_guest_path(path)) {
                guests.insert(guest->vmid);
            } else {
                check_file(path);
            }
        }
        for (const std::uint32_t vmid : guests) check_guest(vmid);
    }

private:
    GuestActivity activity_of(std::uint32_t vmid) const {
        return facts_.activity.contains(vmid) ? facts_.activity.at(vmid) : GuestActivity();
    }

    /// "running", "possibly running" or nothing.
    std::string running_state(std::uint32_t vmid) const {
        const auto path = guests_now_.find(vmid);
        if (path == guests_now_.end()) return "";
        const std::string node(parse_guest_path(path->second).value().node);
        const GuestActivity activity = activity_of(vmid);
        switch (activity.state) {
            case GuestActivity::State::Running: return "running";
            case GuestActivity::State::Stopped:
                if (!proposal_.move_time || activity.reported > *proposal_.move_time + 1) return "";
                break;
            case GuestActivity::State::Starting: break;
            case GuestActivity::State::Unknown:
                // pvestatd falls silent when a storage hangs.
                if (!now_.contains("nodes/" + node + "/lrm_status")) return "";
        }
        return "possibly running";
    }

    void add_effect(std::uint32_t vmid, const std::string& text) {
        plan_.effects.push_back("guest " + std::to_string(vmid) + ": " + text);
    }

    bool is_other_guest(std::uint32_t vmid, const pve::Guest& one, const pve::Guest& other) {
        const auto identity =
            pve::identity_of_guests(one, other, proposal_.trace_of(vmid).identity);
        if (identity == pve::Identity::Unknown && unidentified_.insert(vmid).second)
            add_effect(vmid, "history does not show whether another guest had its VMID then");
        return identity == pve::Identity::Other;
    }

    // --- A guest's own file ---

    void check_guest(std::uint32_t vmid) {
        const auto is = guest_in(now_, guests_now_, vmid);
        const auto will_be = guest_in(after_, guests_after_, vmid);
        if (!is && !will_be) return;
        const std::string& path = (is ? guests_now_ : guests_after_).at(vmid);
        GuestChange change{vmid, std::string(parse_guest_path(path).value().node),
                           lock_of(path).local, kind_of_change(is, will_be)};
        change.has_volumes = (is && !pve::owned_volumes(*is).empty()) ||
                             (will_be && !pve::owned_volumes(*will_be).empty());
        if (is && will_be) {
            change.settings = pve::differing_settings(*is, *will_be);
            change.needs_other_storage =
                !pve::has_same_volumes(*is, *will_be) || !pve::has_same_snapshots(*is, *will_be);
            const std::string_view node = parse_guest_path(guests_after_.at(vmid)).value().node;
            if (node != change.node) change.new_node = node;
        }
        if (will_be) check_stray(change, !is);
        if (will_be && !proposal_.is_verbatim) name_lock(change, *will_be);
        if (will_be && (!is || change.kind == GuestChange::Kind::Disks))
            check_missing_storages(vmid, *will_be);
        if (is) {
            if (std::string state = running_state(vmid); !state.empty() && !rejoins_process(change))
                change.in_use.push_back(std::move(state));
            if (!pve::guest_lock(is->configuration).empty()) change.in_use.emplace_back("locked");
            if (ha_now_.contains(vmid)) change.in_use.emplace_back("HA-managed");
            check_danger(change, *is, will_be);
        } else {
            check_missing_references(vmid);
        }
        plan_.guests.push_back(std::move(change));
    }

    void name_lock(const GuestChange& change, const pve::Guest& guest) {
        const std::string lock(pve::guest_lock(guest.configuration));
        if (lock.empty() || lock == pve::kSuspendedLock) return;
        add_effect(change.vmid, "it comes back locked (" + lock +
                                    "); check its disks and snapshots, then run on " +
                                    (change.new_node.empty() ? change.node : change.new_node) +
                                    (guest.is_container() ? ": pct" : ": qm") + " unlock " +
                                    guest.id);
    }

    void check_missing_storages(std::uint32_t vmid, const pve::Guest& guest) {
        pve::Storages missing = pve::parse_storages(content_at(source_, pve::kStorageFile));
        for (const auto& storage : pve::parse_storages(content_at(after_, pve::kStorageFile)))
            missing.erase(storage.first);
        for (const pve::Resource& resource : pve::resources_of(guest)) {
            if (!is_needed(resource) || missing.erase(resource.storage) == 0) continue;
            add_effect(vmid, "it cannot start or migrate until storage.cfg defines its storage " +
                                 resource.storage);
        }
    }

    void check_stray(const GuestChange& change, bool is_recreated) {
        const auto stray = facts_.stray_guests.find(change.vmid);
        const std::string& node = is_recreated ? change.node : change.new_node;
        if (stray == facts_.stray_guests.end() || node.empty() || node == stray->second) return;
        plan_.refuse(RefusedBy::InUse, "this would put guest " + std::to_string(change.vmid) +
                                           " on " + node + ", although it runs on " +
                                           stray->second);
    }

    /// Whether it returns to the node where it still runs, and has not been started on the other one.
    bool rejoins_process(const GuestChange& change) const {
        const auto stray = facts_.stray_guests.find(change.vmid);
        if (stray == facts_.stray_guests.end() || stray->second != change.new_node) return false;
        const GuestActivity activity = activity_of(change.vmid);
        return activity.state == GuestActivity::State::Stopped ||
               (activity.state == GuestActivity::State::Running &&
                activity.reported < proposal_.move_time.value_or(0));
    }

    void check_danger(const GuestChange& change, const pve::Guest& is,
                      const std::optional<pve::Guest>& will_be) {
        const auto refuse = [&](const std::string& action, const std::string& detail = {}) {
            plan_.refuse(RefusedBy::InUse,
                         "this would " + action + " guest " + is.id +
                             (change.in_use.empty() ? "" : " (" + joined(change.in_use) + ")") +
                             detail);
        };
        const auto overwritten_by = proposal_.trace_of(change.vmid).overwritten_by;
        if (will_be && is_other_guest(change.vmid, is, *will_be)) {
            plan_.refuse(RefusedBy::OtherGuest, "this would replace guest " + is.id +
                                                    " with another guest that had its VMID");
        } else if (will_be && overwritten_by && change.has_volumes) {
            plan_.refuse(RefusedBy::Storage,
                         "edit " + std::to_string(overwritten_by->value()) +
                             " has replaced the disks of guest " + is.id +
                             " from a backup or snapshot; choose a later version");
        }
        if (change.in_use.empty()) return;
        if (!will_be) return refuse("delete");
        if (!change.new_node.empty()) return refuse("move");
        const GuestActivity activity = activity_of(change.vmid);
        const auto rewound = proposal_.rewound_at.find(change.vmid);
        const bool is_locked = !pve::guest_lock(is.configuration).empty();
        if (rewound != proposal_.rewound_at.end() && !is_locked &&
            activity.state == GuestActivity::State::Running && activity.since < rewound->second) {
            return;
        }
        const bool never_had_it = activity.state == GuestActivity::State::Running &&
                                  activity.since < proposal_.hand_edit_time.value_or(0);
        // An edit that added or replaced a disk may itself have been a repair.
        const bool is_repair = never_had_it && pve::has_all_disks_of(*will_be, is);
        if (change.kind == GuestChange::Kind::Disks && !is_repair)
            return refuse("change the disks of");
        if (is_locked) return refuse("change");
        std::vector<std::string> hardware = change.settings;
        std::erase_if(hardware, [&](const std::string& key) { return !pve::is_hardware(is, key); });
        if (hardware.empty() || never_had_it || running_state(change.vmid).empty()) return;
        refuse("change " + joined(hardware) + " of",
               " only in its file, which would no longer match the running guest; stop the guest "
               "first, or on " +
                   change.node + " " + pve::advice_for_settings(is, *will_be));
    }

    void check_missing_references(std::uint32_t vmid) {
        for (const char* const path : kReferringFiles) {
            if (refers_to_guest(source_, path, vmid) && !refers_to_guest(after_, path, vmid))
                add_effect(vmid, "its entries in " + std::string(path) + " do not come back");
        }
    }

    // --- Other files ---

    void check_file(const std::string& path) {
        const std::string_view before = content_at(now_, path);
        const std::string_view after = content_at(after_, path);
        if (const auto vmid = guest_of(path); vmid && guests_after_.contains(*vmid))
            add_effect(*vmid, after_.contains(path) ? "its firewall rules change"
                                                    : "its firewall rules are deleted");
        if (const auto vmid = guest_of(path); vmid && after_.contains(path))
            check_owner(*vmid, path);
        const auto partner = partner_of(path);
        if (partner && now_.contains(*partner) && !changes_.targets.contains(*partner) &&
            classify_path(path) == PathClass::Credentials) {
            plan_.effects.push_back(path + " changes without " + *partner +
                                    "; check that they match");
        }
        if (path == kCorosyncConfFile && config_version_of(after) < config_version_of(before)) {
            plan_.effects.emplace_back(
                "the nodes ignore corosync.conf while its config_version is lower than theirs; use "
                "cfsgate cluster edit");
        }
        if (path == pve::kHaResourcesFile) return check_ha_states(pve::ha_states(after));
        if (path == pve::kStorageFile) return check_storages();
        if (std::ranges::count(pve::kHaPlacementFiles, path) > 0) return check_ha_placement(path);
        if (std::ranges::count(kReferringFiles, path) == 0) return;
        for (const std::uint32_t vmid : pve::vmids_in_difference(before, after)) {
            if (guests_after_.contains(vmid) &&
                (refers_to_guest(now_, path, vmid) || refers_to_guest(after_, path, vmid))) {
                add_effect(vmid, "its entries in " + path + " change");
                if (refers_to_guest(after_, path, vmid)) check_owner(vmid, path);
            }
        }
    }

    void check_owner(std::uint32_t vmid, const std::string& path) {
        const auto was = guest_in(source_, changes_.guests_then, vmid);
        const auto will_be = guest_in(after_, guests_after_, vmid);
        if (!was || !will_be || !is_other_guest(vmid, *was, *will_be)) return;
        plan_.refuse(RefusedBy::OtherGuest, "this would give guest " + std::to_string(vmid) +
                                                " what " + path +
                                                " had for another guest with its VMID");
    }

    void check_ha_states(const std::map<std::uint32_t, pve::HaState>& wanted) {
        for (const auto& [vmid, state] : ha_now_) {
            if (!wanted.contains(vmid)) add_effect(vmid, "HA stops managing it");
        }
        for (const auto& [vmid, state] : wanted) {
            const auto is = ha_now_.find(vmid);
            if (is != ha_now_.end() && is->second == state) continue;
            const std::string running = running_state(vmid);
            if (is != ha_now_.end() && is->second.is_started == state.is_started) {
                add_effect(vmid, "its HA settings change, so HA may migrate it");
            } else if (state.is_started) {
                add_effect(vmid, running == "running" ? "HA manages it" : "HA starts it");
            } else if (running.empty()) {
                add_effect(vmid, "HA keeps it stopped");
            } else {
                add_effect(vmid, "HA shuts it down");
                plan_.refuse(RefusedBy::InUse, "this would make HA shut down guest " +
                                                   std::to_string(vmid) + " (" + running + ")");
            }
        }
    }

    void check_ha_placement(const std::string& path) {
        for (const std::uint32_t vmid :
             pve::guests_with_other_placement(content_at(now_, path), content_at(after_, path),
                                              content_at(after_, pve::kHaResourcesFile))) {
            add_effect(vmid, "its entry in " + path + " changes, so HA may migrate it");
        }
    }

    void check_storages() {
        if (content_at(now_, pve::kStorageFile).find('\r') != std::string_view::npos) {
            plan_.effects.emplace_back(
                "the current storage.cfg has CR or CRLF line ends, which hide its sections from "
                "Proxmox VE and from the storage check; verify that no guest loses a storage");
        }
        for (const StorageUse& use : storage_uses(now_, after_)) {
            if (use.is_taken) {
                plan_.refuse(RefusedBy::Storage, "this would take storage " + use.storage +
                                                     " from guest " + std::to_string(use.vmid) +
                                                     ", which has volumes on it");
            }
            if (use.is_redefined)
                add_effect(use.vmid, "its storage " + use.storage + " is defined differently");
        }
    }

    const ChangeSet& changes_;
    Plan& plan_;
    const PathListing& now_ = changes_.now;
    const PathListing after_ = changes_.tree_after();
    const PathListing& source_ = changes_.source;
    const Proposal& proposal_ = changes_.proposal;
    const ClusterFacts& facts_ = changes_.facts;
    const GuestPaths& guests_now_ = changes_.guests_now;
    const GuestPaths guests_after_ = guest_paths_in(after_);
    const std::map<std::uint32_t, pve::HaState> ha_now_ =
        pve::ha_states(content_at(now_, pve::kHaResourcesFile));
    std::set<std::uint32_t> unidentified_;
};

}  // namespace

void name_effects(const ChangeSet& changes, Plan& plan) { EffectFinder(changes, plan).run(); }

std::map<std::string, std::uint32_t> storages_taken(const ChangeSet& changes) {
    std::map<std::string, std::uint32_t> taken;
    for (const StorageUse& use : storage_uses(changes.now, changes.tree_after())) {
        if (use.is_taken) taken.emplace(use.storage, use.vmid);
    }
    return taken;
}

std::set<std::uint32_t> vanished_guests(const ChangeSet& changes) {
    const PathListing after = changes.tree_after();
    const GuestPaths guests_after = guest_paths_in(after);
    std::set<std::uint32_t> vanished;
    for (const auto& [vmid, path] : changes.guests_then) {
        const pve::Guest was = guest_in(changes.source, changes.guests_then, vmid).value();
        const auto will_be = guest_in(after, guests_after, vmid);
        const pve::Identity recorded = changes.proposal.trace_of(vmid).identity;
        if (!will_be || pve::identity_of_guests(was, *will_be, recorded) == pve::Identity::Other)
            vanished.insert(vmid);
    }
    return vanished;
}

bool refers_to_guest(const PathListing& tree, const std::string& path, std::uint32_t vmid) {
    const ListedEntry* const entry = entry_at(tree, path);
    if (entry == nullptr || entry->is_directory()) return false;
    const std::string id = std::to_string(vmid);
    if (path == pve::firewall_file_of(id)) return true;
    const auto without = pve::edit_references(path, entry->content, {pve::Object::Guest, {id}});
    return !without || without->text != entry->content || !without->remaining.empty();
}

}  // namespace cfsgate::store
