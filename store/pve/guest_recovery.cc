// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_recovery.h"

#include <algorithm>
#include <utility>

#include "store/pve/guest_progress.h"
#include "store/pve/guest_resources.h"
#include "store/pve/property_string.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"

namespace cfsgate::pve {
namespace {

bool is_mapped_on(const Resource& resource, const std::string& node, const Files& files) {
    const auto config =
        parse_section_config(text_of(files, resource.mapping_file), Headers::NameOnly);
    const Section* const mapping = config.find(resource.name);
    if (mapping == nullptr) return false;
    return std::any_of(mapping->properties.begin(), mapping->properties.end(),
                       [&](const auto& one) {
                           const auto map = parse_property_string(one.value);
                           return one.key == "map" && map && map->value("node") == node;
                       });
}

class RecoveryChecker {
public:
    RecoveryChecker(const Guest& guest, const std::string& target, const Files& files)
        : target_(target), files_(files), storages_(parse_storages(text_of(files, kStorageFile))) {
        for (const Section& job : parse_section_config(text_of(files, kReplicationFile)).sections) {
            // The replica of a disabled job can be arbitrarily old.
            if (!job.name.starts_with(guest.id + "-") || job.is_set("disable") ||
                job.find("remove_job") != nullptr) {
                continue;
            }
            if (job.value("target") == target) {
                is_replicated_ = true;
            } else {
                result_.other_replicas.emplace_back(job.value("target"));
            }
        }
        for (const Resource& resource : resources_of(guest)) check(resource);
        check_lock(guest);
    }

    RecoveryCheck result() && { return std::move(result_); }

private:
    void report(const Resource& resource, bool blocks, const std::string& finding) {
        const bool is_obstacle = blocks && resource.is_active;
        auto& list = is_obstacle ? result_.obstacles : result_.warnings;
        const std::string text = resource.key + " (" + resource.name + ") " + finding;
        // Snapshots repeat the current configuration.
        for (const auto* const known : {&result_.obstacles, &list}) {
            if (std::find(known->begin(), known->end(), text) != known->end()) return;
        }
        list.push_back(text);
    }

    void check_lock(const Guest& guest) {
        const std::string lock(guest_lock(guest.configuration));
        if (lock.empty() || lock == kSuspendedLock) return;
        if (lock == kMigrateLock) {
            result_.obstacles.emplace_back("it was migrating, and may be running on the target");
            return;
        }
        result_.warnings.push_back("it is locked by an unfinished " + lock +
                                   "; check it, then run " + (guest.is_container() ? "pct" : "qm") +
                                   " unlock " + guest.id);
    }

    void check_volume(const Resource& resource) {
        const bool is_disk = resource.is_disk();
        const auto found = storages_.find(resource.storage);
        if (found == storages_.end()) {
            const bool may_be_hidden = std::ranges::any_of(
                storages_, [](const auto& one) { return one.second.is_unclear; });
            return report(resource, is_disk,
                          may_be_hidden
                              ? "is on a storage that Proxmox VE cannot find, perhaps because a "
                                "section of storage.cfg does not end with an empty line (CRLF?)"
                              : "is on a storage that is not defined");
        }
        const Storage& storage = found->second;
        if (storage.is_unclear) {
            return report(resource, is_disk,
                          "is on a storage whose definition does not end with an empty line");
        }
        const auto base = storages_.find(storage.base_storage());
        if (!storage.is_available_on(target_) ||
            (base != storages_.end() && !base->second.is_available_on(target_))) {
            return report(resource, is_disk, "is on a storage that is not enabled on " + target_);
        }
        // Proxmox VE recreates a missing cloud-init image when the guest starts.
        if (storage.is_shared || resource.kind == Resource::Kind::Storage ||
            resource.is_cloud_init()) {
            return;
        }
        if (!is_disk) return report(resource, false, "is local and must exist on " + target_);
        // The saved state of a hibernated VM may be newer than the last replication.
        if (is_replicated_ && resource.is_replicable && storage.type == "zfspool" &&
            !(resource.key == "vmstate" && resource.is_active)) {
            return report(resource, false,
                          "is a replica; changes since the last replication are lost");
        }
        report(resource, true, "is on local storage");
    }

    void check(const Resource& resource) {
        switch (resource.kind) {
            case Resource::Kind::Volume:
            case Resource::Kind::Storage: return check_volume(resource);
            case Resource::Kind::HostPath:
                if (resource.is_marked_shared) return;
                return report(resource, resource.content != "iso", "is a path on the failed node");
            case Resource::Kind::HostDevice:
                if (resource.is_marked_shared) return;
                return report(resource, true, "is a device of the failed node");
            case Resource::Kind::Mapping:
                if (is_mapped_on(resource, target_, files_)) return;
                return report(resource, true, "has no mapping for " + target_);
            case Resource::Kind::Unknown: return report(resource, true, "cannot be parsed");
            case Resource::Kind::Bridge:
            case Resource::Kind::CpuModel: return;
        }
    }

    const std::string& target_;
    const Files& files_;
    Storages storages_;
    bool is_replicated_ = false;
    RecoveryCheck result_;
};

}  // namespace

RecoveryCheck check_recovery(const Guest& guest, const std::string& target, const Files& files) {
    return RecoveryChecker(guest, target, files).result();
}

}  // namespace cfsgate::pve
