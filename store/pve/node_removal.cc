// SPDX-License-Identifier: Apache-2.0
#include "store/pve/node_removal.h"

#include <algorithm>
#include <utility>

#include "store/pve/firewall.h"
#include "store/pve/guest_resources.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"

namespace cfsgate::pve {
namespace {

constexpr const char* kHaGroupsFile = "ha/groups.cfg";

/// The names of the sections that must survive, by path.
using KeptSections = std::map<std::string, NameSet>;

void add_once(std::vector<std::string>& list, std::string item) {
    if (std::find(list.begin(), list.end(), item) == list.end()) list.push_back(std::move(item));
}

void apply_edit(const std::string& path, const ReferenceEdit& edit, NodeRemoval& removal) {
    const auto file = removal.result.find(path);
    if (file == removal.result.end()) return;
    auto edited = edit_references(path, file->second, edit);
    if (!edited) {
        add_once(removal.errors, edited.error().detail);
        return;
    }
    for (const auto& entry : edited->deleted) {
        add_once(removal.deleted, path + ": " + entry.description);
    }
    for (const auto& entry : edited->remaining) {
        add_once(removal.remaining, path + ": " + entry.description);
    }
    if (edited->text == file->second) return;
    file->second = std::move(edited->text);
    removal.edits.push_back({path, edit});
}

void remove_everywhere(Object object, const NameSet& names, NodeRemoval& removal) {
    for (const auto& [path, text] : removal.result) apply_edit(path, {object, names}, removal);
}

/// The sections that the edit would delete. apply_edit() reports an error later.
NameSet sections_deleted_by(const char* path, const ReferenceEdit& edit, const Files& files) {
    NameSet names;
    if (const auto edited = edit_references(path, text_of(files, path), edit)) {
        for (const auto& entry : edited->deleted) names.insert(entry.name);
    }
    return names;
}

KeptSections sections_used_by_guests(const NameSet& nodes, const Files& files,
                                     const GuestsByNode& guests) {
    KeptSections kept;
    const SectionConfig replication = parse_section_config(text_of(files, kReplicationFile));
    const Storages storages = parse_storages(text_of(files, kStorageFile));
    for (const auto& [node, own] : guests) {
        if (nodes.contains(node)) continue;
        for (const Guest& guest : own) {
            for (const Resource& resource : resources_of(guest)) {
                if (!resource.storage.empty()) kept[kStorageFile].insert(resource.storage);
                if (!resource.mapping_file.empty())
                    kept[resource.mapping_file].insert(resource.name);
                if (resource.kind != Resource::Kind::Unknown) continue;
                for (const auto& [name, storage] : storages) {
                    if (resource.name.find(name + ":") != std::string::npos) {
                        kept[kStorageFile].insert(name);
                    }
                }
            }
            // The job of a recovered guest is still useful if it leads to a third node. Proxmox VE
            // corrects its source at the next run.
            for (const Section& job : replication.sections) {
                const std::string_view target = job.value("target");
                if (job.name.starts_with(guest.id + "-") && target != node &&
                    !nodes.contains(target)) {
                    kept[kReplicationFile].emplace(job.name);
                }
            }
        }
    }
    return kept;
}

/// The storages that go with the nodes. Adds those that jobs or other storages use to `edit.keep`.
NameSet unused_storages(ReferenceEdit& edit, const Files& files) {
    for (;;) {
        NameSet storages = sections_deleted_by(kStorageFile, edit, files);
        const std::size_t kept_before = edit.keep.size();
        for (const auto& [path, text] : files) {
            for (const std::string& name : storages) {
                const auto edited = edit_references(path, text, {Object::Storage, {name}});
                const auto stays = [&, is_storage = path == kStorageFile](const auto& entry) {
                    return !is_storage || !storages.contains(entry.name);
                };
                if (!edited ||
                    std::any_of(edited->remaining.begin(), edited->remaining.end(), stays)) {
                    edit.keep.insert(name);
                }
            }
        }
        if (edit.keep.size() == kept_before) return storages;
    }
}

}  // namespace

NodeRemoval plan_node_removal(const NameSet& nodes, const Files& files,
                              const GuestsByNode& guests) {
    NodeRemoval removal;
    removal.result = files;
    NameSet vmids;
    for (const auto& [node, own] : guests) {
        if (!nodes.contains(node)) continue;
        for (const Guest& guest : own) {
            vmids.insert(guest.id);
            if (!guest.firewall.empty())
                removal.obsolete_files.push_back(firewall_file_of(guest.id));
        }
    }
    remove_everywhere(Object::Guest, vmids, removal);
    remove_everywhere(Object::HaGroup,
                      sections_deleted_by(kHaGroupsFile, {Object::Node, nodes}, removal.result),
                      removal);

    KeptSections kept = sections_used_by_guests(nodes, removal.result, guests);
    for (const auto& [path, text] : files) {
        if (path != kStorageFile) apply_edit(path, {Object::Node, nodes, "", kept[path]}, removal);
    }

    ReferenceEdit of_storages{Object::Node, nodes, "", kept[kStorageFile]};
    const NameSet storages = unused_storages(of_storages, removal.result);
    for (const auto& [path, text] : files) {
        if (path != kStorageFile) apply_edit(path, {Object::Storage, storages}, removal);
    }
    apply_edit(kStorageFile, of_storages, removal);
    return removal;
}

}  // namespace cfsgate::pve
