// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_import.h"

#include <algorithm>
#include <set>
#include <utility>

#include "store/base/config_file.h"
#include "store/base/display.h"
#include "store/pve/firewall.h"
#include "store/pve/guest_resources.h"
#include "store/pve/ha_config.h"
#include "store/pve/property_string.h"
#include "store/pve/references.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::pve {
namespace {

constexpr const char* kVnetsFile = "sdn/vnets.cfg";

/// with_property() for a text that holds exactly one section.
std::string set_in_section(const std::string& section, std::string_view key,
                           std::string_view value) {
    return with_property(parse_section_config(section).sections.at(0), key, value);
}

Status check_clear(const Section& section) {
    if (section.stray_header.empty()) return {};
    return fail(Errno::Invalid, "'" + std::string(trim(section.header)) +
                                    "' is not followed by an empty line before '" +
                                    std::string(trim(section.stray_header)) + "'");
}

/// The cluster's definition is checked against `content` only; the rest of it is not needed.
Status check_same_storage(const Storage& own, const Storage& other,
                          const std::set<std::string>& content) {
    const auto differences = storage_differences(own, other, content);
    if (differences.empty()) return {};
    return fail(Errno::Exists, "the cluster defines storage '" + own.name + "' differently (" +
                                   joined(differences) + ")");
}

class ImportPlanner {
public:
    ImportPlanner(const std::string& node, const std::vector<Guest>& guests,
                  const std::map<std::string, std::string>& new_vmids, const Files& own)
        : node_(node), guests_(guests), new_vmids_(new_vmids), own_(own) {}

    GuestImport run(std::string_view cluster_storages) && {
        for (const Guest& guest : guests_) {
            for (const Resource& resource : resources_of(guest)) add_resource(guest, resource);
            check_firewall(guest);
            check_permissions(guest);
        }
        const Addition jobs{kJobsFile, select_jobs()};
        const Addition cron{kCronFile, select_cron_jobs()};
        add_storages(cluster_storages);
        add_mappings();
        for (const Addition& addition : {jobs, cron}) {
            if (!addition.text.empty()) result_.additions.push_back(addition);
        }
        result_.missing.assign(missing_.begin(), missing_.end());
        return std::move(result_);
    }

private:
    void add_resource(const Guest& guest, const Resource& resource) {
        const std::string uses = "guest " + guest.id + " uses ";
        if (!resource.storage.empty()) content_[resource.storage].insert(resource.content);
        if (resource.kind == Resource::Kind::Mapping) {
            mappings_[resource.mapping_file].insert(resource.name);
        } else if (resource.kind == Resource::Kind::CpuModel) {
            missing_.insert(uses + "the custom CPU model '" + resource.name + "'");
        } else if (resource.kind == Resource::Kind::Unknown) {
            missing_.insert(uses + resource.key + " (" + resource.name +
                            "), which cannot be parsed");
        } else if (resource.kind == Resource::Kind::Bridge &&
                   parse_section_config(text_of(own_, kVnetsFile)).find(resource.name) != nullptr) {
            missing_.insert(uses + "the SDN VNet '" + resource.name + "'");
        }
    }

    /// Importing these could change the rules of the cluster's own guests and hosts.
    void check_firewall(const Guest& guest) {
        const FirewallConfig rules = parse_firewall_config(guest.firewall);
        for (const std::string& object : rules.external) {
            missing_.insert("guest " + guest.id + " uses the firewall " + object);
        }
        if (rules.is_enabled &&
            parse_firewall_config(text_of(own_, kClusterFirewallFile)).is_enabled) {
            result_.warnings.push_back("the firewall rules of guest " + guest.id +
                                       " apply only if the cluster's firewall is enabled");
        }
    }

    void check_permissions(const Guest& guest) {
        const std::string_view users = text_of(own_, kUserFile);
        const auto edited = edit_references(kUserFile, users, {Object::Guest, {guest.id}});
        if (!edited || edited->text != users) {
            result_.warnings.push_back("guest " + guest.id +
                                       " loses its permissions and pool membership");
        }
        if (!ha_resource_of(guest.id, text_of(own_, kHaResourcesFile)).empty()) {
            result_.warnings.push_back("guest " + guest.id + " is no longer managed by HA");
        }
    }

    /// The host's guests in the list, with their new VMIDs. Any other VMID could be that of one of
    /// the cluster's guests.
    std::string imported_vmids(std::string_view list) const {
        std::vector<std::string> vmids;
        for (const std::string_view item : split_list(list)) {
            for (const Guest& guest : guests_) {
                if (guest.id != item) continue;
                const auto renamed = new_vmids_.find(guest.id);
                vmids.push_back(renamed == new_vmids_.end() ? guest.id : renamed->second);
            }
        }
        return joined(vmids, ",");
    }

    /// Pools are not imported, so a job lists the members instead.
    std::string selected_vmids(std::string list, std::string_view pool) const {
        for (const PoolRecord& record : parse_user_config(text_of(own_, kUserFile)).pools) {
            if (!pool.empty() && record.name == pool) list.append(",").append(record.guests);
        }
        return imported_vmids(list);
    }

    void add_job_storages(std::string_view target, std::string_view fleecing) {
        if (!target.empty()) content_[std::string(target)].insert("backup");
        const auto options = parse_property_string(fleecing, "enabled");
        if (!options) {
            missing_.insert("a backup job has an invalid fleecing option: " +
                            options.error().detail);
        } else if (!options->value("storage").empty()) {
            content_[std::string(options->value("storage"))].insert("images");
        }
    }

    std::string select_jobs() {
        std::string jobs;
        for (const Section& job : parse_section_config(text_of(own_, kJobsFile)).sections) {
            if (job.type != "vzdump" || guests_.empty()) continue;
            if (!job.value("node").empty() && job.value("node") != node_) continue;
            const std::string vmids =
                selected_vmids(std::string(job.value("vmid")), job.value("pool"));
            if (vmids.empty() && !job.is_set("all") && job.value("exclude").empty()) continue;
            if (const Status clear = check_clear(job); !clear) {
                missing_.insert("cannot import a backup job: " + clear.error().detail);
                continue;
            }
            add_job_storages(job.value("storage"), job.value("fleecing"));
            std::string text = set_in_section(with_property(job, "pool", ""), "vmid", vmids);
            text = set_in_section(text, "exclude", imported_vmids(job.value("exclude")));
            if (vmids.empty() && !job.is_set("all")) text = set_in_section(text, "all", "1");
            jobs = append_section(jobs, set_in_section(text, "node", node_));
        }
        return jobs;
    }

    std::string select_cron_jobs() {
        std::string jobs;
        for (const CronJob& job : parse_vzdump_cron(text_of(own_, kCronFile)).jobs) {
            std::map<std::string_view, std::string> values;
            TextEditor editor(job.line);
            for (const CronJob::Argument& argument : job.arguments) {
                std::string& value = values[argument.option];
                value.append(value.empty() ? "" : ",").append(argument.value);
                for (const char* const option : {"vmid", "pool", "exclude", "node", "all"}) {
                    if (argument.option == option) editor.erase(argument.text);
                }
            }
            const bool is_all = (values.contains("all") && parse_boolean(values["all"]) != false) ||
                                values.contains("exclude");
            const std::string vmids = selected_vmids(values["vmid"], values["pool"]);
            if (guests_.empty() || (vmids.empty() && !is_all)) continue;
            if (!values["node"].empty() && values["node"] != node_) continue;
            add_job_storages(values["storage"], values["fleecing"]);
            const std::string excluded = imported_vmids(values["exclude"]);
            editor.insert_after(
                job.command, (vmids.empty() ? " --all 1" : " " + vmids) +
                                 (excluded.empty() ? "" : " --exclude " + excluded) + " --node " +
                                 node_);
            jobs.append(trim(editor.result())).append("\n");
        }
        return jobs;
    }

    void add_credentials(const Storage& storage) {
        for (std::string& path : storage.credential_files()) {
            const std::string_view text = text_of(own_, path);
            if (!text.empty()) result_.additions.push_back({std::move(path), std::string(text)});
        }
    }

    void add_storages(std::string_view cluster_text) {
        const Storages own = parse_storages(text_of(own_, kStorageFile));
        const Storages cluster = parse_storages(cluster_text);
        const SectionConfig sections = parse_section_config(text_of(own_, kStorageFile));
        for (const auto& [name, storage] : own) {
            if (content_.contains(name) && !storage.base_storage().empty()) {
                content_[storage.base_storage()];
            }
        }
        std::string text;
        for (const auto& [name, content] : content_) {
            const auto storage = own.find(name);
            if (storage == own.end()) {
                result_.warnings.push_back("storage '" + name +
                                           "' is in use but not defined on this host");
                continue;
            }
            if (storage->second.uses_own_ceph()) {
                missing_.insert("storage '" + name + "' uses this host's ceph.conf");
            }
            const Section* const section = sections.find(name);
            const auto other = cluster.find(name);
            Status usable = section == nullptr ? Status() : check_clear(*section);
            if (usable && other != cluster.end()) {
                usable = check_same_storage(storage->second, other->second, content);
            }
            if (!usable) result_.conflicts.push_back(usable.error().detail);
            // Only the local storage exists without a section.
            if (!usable || section == nullptr || name == kLocalStorage) continue;
            if (other == cluster.end()) add_credentials(storage->second);
            text = append_section(text, with_property(*section, "nodes", node_));
        }
        const Addition addition{kStorageFile, text};
        const auto merged = merge_addition(addition, node_, cluster_text);
        if (!merged) result_.conflicts.push_back(merged.error().detail);
        if (merged && *merged != cluster_text) result_.additions.push_back(addition);
    }

    void add_mappings() {
        for (const auto& [path, names] : mappings_) {
            const SectionConfig config =
                parse_section_config(text_of(own_, path), Headers::NameOnly);
            std::string text;
            for (const std::string& name : names) {
                const Section* const mapping = config.find(name);
                if (mapping == nullptr || !mapping->stray_header.empty()) {
                    missing_.insert(std::string("cannot read the mapping '")
                                        .append(name)
                                        .append("' in ")
                                        .append(path));
                    continue;
                }
                TextEditor editor(mapping->text);
                for (const Property& property : mapping->properties) {
                    const auto map = parse_property_string(property.value);
                    if (property.key == "map" && map && map->value("node") != node_) {
                        editor.erase(property.line);
                    }
                }
                text = append_section(text, editor.result(), Headers::NameOnly);
            }
            if (!text.empty()) result_.additions.push_back({path, text});
        }
    }

    const std::string& node_;
    const std::vector<Guest>& guests_;
    const std::map<std::string, std::string>& new_vmids_;
    const Files& own_;
    std::map<std::string, std::set<std::string>> content_;   // needed types, by storage
    std::map<std::string, std::set<std::string>> mappings_;  // names, by file
    std::set<std::string> missing_;
    GuestImport result_;
};

Result<std::string> merge_storage(const Section& own, const std::string& node,
                                  const std::string& cluster) {
    const SectionConfig config = parse_section_config(cluster);
    const Section* const other = config.find(own.name);
    if (other == nullptr) return append_section(cluster, own.text);
    const std::string name(own.name);
    const Storage storage = parse_storages(other->text).at(name);
    CFSGATE_TRY(check_same_storage(parse_storages(own.text).at(name), storage, {}));
    if (storage.nodes.empty() || storage.nodes.contains(node)) return cluster;
    CFSGATE_TRY(check_clear(*other));
    // Proxmox VE would split such a list only there, and so not see the new node.
    if (other->value("nodes").find('\0') != std::string_view::npos) {
        return fail(Errno::Invalid, "cannot add this node to storage '" + name +
                                        "': its node list in the cluster's storage.cfg contains a "
                                        "NUL byte; remove that byte and try again");
    }
    TextEditor editor(cluster);
    editor.insert_after(other->value("nodes"), "," + node);
    return editor.result();
}

std::string merge_mapping(const Section& own, const std::string& cluster) {
    const SectionConfig config = parse_section_config(cluster, Headers::NameOnly);
    const Section* const other = config.find(own.name);
    if (other == nullptr) return append_section(cluster, own.text, Headers::NameOnly);
    std::string lines;
    for (const Property& map : own.properties) {
        const auto is_same = [&](const Property& one) { return one.value == map.value; };
        if (map.key == "map" &&
            std::none_of(other->properties.begin(), other->properties.end(), is_same)) {
            lines.append("\tmap ").append(map.value).append("\n");
        }
    }
    TextEditor editor(cluster);
    if (!lines.empty()) editor.insert_line_after(other->header, lines);
    return editor.result();
}

/// Hosts that were cloned from one another have jobs with the same IDs.
std::string merge_job(const Section& own, const std::string& node, const std::string& cluster) {
    const SectionConfig config = parse_section_config(cluster);
    std::string id(own.name);
    for (const Section* other = config.find(id); other != nullptr; other = config.find(id)) {
        if (other->value("node") == node) return cluster;
        id += "-" + node;
    }
    TextEditor editor(own.text);
    editor.replace(own.name, id);
    return append_section(cluster, editor.result());
}

std::string merge_cron_jobs(std::string_view jobs, std::string cluster) {
    // cron's default PATH lacks the directories that vzdump needs.
    if (cluster.empty()) cluster = "PATH=\"/usr/sbin:/usr/bin:/sbin:/bin\"\n\n";
    for (const std::string_view line : split_lines(jobs)) {
        const auto present = split_lines(cluster);
        if (std::find(present.begin(), present.end(), line) != present.end()) continue;
        cluster.append(cluster.ends_with('\n') ? "" : "\n").append(line);
    }
    return cluster;
}

}  // namespace

std::vector<std::string> files_for_import(std::string_view storages) {
    std::vector<std::string> paths{kJobsFile,        kCronFile,  kUserFile,
                                   kHaResourcesFile, kVnetsFile, kClusterFirewallFile};
    for (const FileRule& rule : file_rules()) {
        if (rule.syntax == Syntax::MappingSections) paths.emplace_back(rule.path);
    }
    for (const auto& [name, storage] : parse_storages(storages)) {
        for (std::string& path : storage.credential_files()) paths.push_back(std::move(path));
    }
    return paths;
}

GuestImport plan_guest_import(const std::string& node, const std::vector<Guest>& guests,
                              const std::map<std::string, std::string>& new_vmids, const Files& own,
                              std::string_view cluster_storages) {
    return ImportPlanner(node, guests, new_vmids, own).run(cluster_storages);
}

Result<std::string> merge_addition(const Addition& addition, const std::string& node,
                                   std::string_view cluster) {
    std::string merged(cluster);
    const FileRule* const rule = find_file_rule(addition.path);
    if (rule == nullptr) {
        // A credential. The SSH key of a ZFS portal may serve other storages of the cluster too;
        // any other existing file was left behind by a deleted storage with the same name.
        const bool is_in_use = addition.path.starts_with("priv/zfs/") && !cluster.empty();
        return is_in_use ? merged : addition.text;
    }
    if (rule->syntax == Syntax::VzdumpCron) return merge_cron_jobs(addition.text, merged);
    const bool is_mapping = rule->syntax == Syntax::MappingSections;
    const auto config =
        parse_section_config(addition.text, is_mapping ? Headers::NameOnly : Headers::TypeAndName);
    for (const Section& section : config.sections) {
        if (addition.path == kStorageFile) {
            merged = CFSGATE_TRY(merge_storage(section, node, merged));
        } else {
            merged = is_mapping ? merge_mapping(section, merged) : merge_job(section, node, merged);
        }
    }
    return merged;
}

}  // namespace cfsgate::pve
