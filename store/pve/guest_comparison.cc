// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_comparison.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>

#include "store/base/display.h"
#include "store/base/numbers.h"
#include "store/base/quoting.h"
#include "store/pve/guest_progress.h"
#include "store/pve/guest_resources.h"
#include "store/pve/property_string.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

/// Without their indexes. Proxmox VE changes these in the file alone, also for a running guest.
constexpr auto kSoftSettings = std::to_array<std::string_view>(
    {"cicustom",   "cipassword", "citype",   "ciupgrade", "ciuser",           "description",
     "hookscript", "hostname",   "ipconfig", "meta",      "migrate_downtime", "migrate_speed",
     "name",       "nameserver", "onboot",   "parent",    "protection",       "searchdomain",
     "shares",     "sshkeys",    "startup",  "tags",      "unused",           "vmstatestorage"});

/// Without their indexes. `qm set` and `pct set` do not take these as the file has them, or their
/// values must not reach a log.
constexpr auto kUnadvisedSettings = std::to_array<std::string_view>(
    {"args", "cipassword", "description", "entrypoint", "env", "meta", "parent", "smbios",
     "sshkeys", "unprivileged", "unused"});

std::string_view key_without_index(std::string_view key) {
    return key.substr(0, key.find_last_not_of("0123456789") + 1);
}

std::vector<Resource> current_disks(const Guest& guest) {
    Guest current = guest;
    current.configuration.resize(
        std::min(("\n" + guest.configuration).find("\n["), guest.configuration.size()));
    std::vector<Resource> disks = resources_of(current);
    const std::vector<std::string> volumes = owned_volumes(current);
    std::erase_if(disks, [&](const Resource& resource) {
        return !std::ranges::binary_search(volumes, resource.name);
    });
    return disks;
}

/// "scsi0=local-lvm:vm-100-disk-0"
std::set<std::string> disk_slots(const Guest& guest) {
    std::set<std::string> slots{guest.folder};
    for (const Resource& disk : current_disks(guest)) slots.insert(disk.key + "=" + disk.name);
    return slots;
}

std::set<std::string_view> snapshot_names(const Guest& guest) {
    std::set<std::string_view> names;
    for (const GuestSection& section : parse_guest_config(guest).sections) {
        if (section.kind == GuestSection::Kind::Snapshot) names.insert(section.name);
    }
    return names;
}

/// A container's raw `lxc.` keys can repeat.
std::map<std::string_view, std::vector<std::string_view>> current_settings(const Guest& guest) {
    std::map<std::string_view, std::vector<std::string_view>> settings;
    const GuestConfig config = parse_guest_config(guest);
    for (const GuestSection::Setting& setting : config.sections.front().settings)
        settings[setting.key].push_back(setting.value);
    settings.erase("lock");
    return settings;
}

/// By volume. An unused one has no size.
std::map<std::string, std::string_view> volume_sizes(const Guest& guest) {
    auto settings = current_settings(guest);
    std::map<std::string, std::string_view> sizes;
    for (const Resource& disk : current_disks(guest)) {
        std::string_view& size = sizes[disk.name];
        for (const std::string_view value : settings[disk.key]) {
            for (const std::string_view option : split_fields(value, ','))
                if (option.starts_with("size=")) size = option;
        }
    }
    return sizes;
}

Identity compare_property(const Guest& one, const Guest& other, std::string_view key,
                          std::string_view property) {
    const auto value_in = [&](const Guest& guest) {
        const auto values = current_settings(guest)[key];
        const auto parsed = parse_property_string(values.empty() ? "" : values.back());
        return parsed ? to_lower(parsed->value(property)) : std::string();
    };
    if (value_in(one).empty() || value_in(other).empty()) return Identity::Unknown;
    return value_in(one) == value_in(other) ? Identity::Same : Identity::Other;
}

bool has_same_sizes(const Guest& one, const Guest& other) {
    auto others = volume_sizes(other);
    return std::ranges::all_of(volume_sizes(one), [&](const auto& volume) {
        const std::string_view size = others[volume.first];
        return size.empty() || volume.second.empty() || size == volume.second;
    });
}

/// Each number with the line that it is in, if that is a permission, or else with that line's key.
std::multiset<std::pair<std::uint32_t, std::string_view>> numbers_in(std::string_view text) {
    std::multiset<std::pair<std::uint32_t, std::string_view>> numbers;
    for (const std::string_view line : split_lines(text)) {
        const std::size_t name_end = line.find(':', line.find(':') + 1);
        const std::string_view context = line.starts_with("pool:")  ? line.substr(0, name_end)
                                         : line.starts_with("acl:") ? line
                                                                    : "";
        for (const std::string_view word : split_words(line, " \t\r\n:,;/-")) {
            if (const auto number = parse_number<std::uint32_t>(word))
                numbers.emplace(*number, context);
        }
    }
    return numbers;
}

}  // namespace

bool has_same_disks(const Guest& one, const Guest& other) {
    return disk_slots(one) == disk_slots(other) && has_same_sizes(one, other);
}

bool has_all_disks_of(const Guest& one, const Guest& other) {
    return std::ranges::includes(disk_slots(one), disk_slots(other)) && has_same_sizes(one, other);
}

bool has_same_volumes(const Guest& one, const Guest& other) {
    return owned_volumes(one) == owned_volumes(other) && has_same_sizes(one, other);
}

bool has_same_snapshots(const Guest& one, const Guest& other) {
    return snapshot_names(one) == snapshot_names(other);
}

Identity identity_of_guests(const Guest& one, const Guest& other, Identity recorded) {
    if (without_guest_lock(one.configuration) == without_guest_lock(other.configuration))
        return Identity::Same;
    if (one.folder != other.folder) return Identity::Other;
    for (const Identity found : {compare_property(one, other, "meta", "uid"), recorded,
                                 compare_property(one, other, "smbios1", "uuid")}) {
        if (found != Identity::Unknown) return found;
    }
    const bool is_younger = compare_property(one, other, "meta", "ctime") == Identity::Other;
    return is_younger ? Identity::Other : Identity::Unknown;
}

std::vector<std::string> differing_settings(const Guest& one, const Guest& other) {
    auto first = current_settings(one);
    auto second = current_settings(other);
    for (const auto& setting : second) first.try_emplace(setting.first);
    std::vector<std::string> keys;
    for (const auto& [key, values] : first) {
        if (values != second[key]) keys.emplace_back(key);
    }
    return keys;
}

bool is_hardware(const Guest& guest, std::string_view key) {
    // pvestatd applies a container's cores by itself, and raw keys are read only at a start.
    if (guest.is_container() && (key == "cores" || key.starts_with("lxc."))) return false;
    return std::ranges::count(kSoftSettings, key_without_index(key)) == 0;
}

std::string advice_for_settings(const Guest& guest, const Guest& wanted) {
    const auto values = current_settings(wanted);
    std::string options;
    std::vector<std::string> deleted;
    std::vector<std::string> others;
    for (const std::string& key : differing_settings(guest, wanted)) {
        if (key.starts_with("lxc.") ||
            std::ranges::count(kUnadvisedSettings, key_without_index(key)) > 0) {
            others.push_back(key);
        } else if (values.contains(key)) {
            options += " --" + key + " " + shell_quote(values.at(key).back());
        } else {
            deleted.push_back(key);
        }
    }
    if (!deleted.empty()) options += " --delete " + joined(deleted, ",");
    std::vector<std::string> steps;
    if (!others.empty()) steps.push_back("change " + joined(others) + " yourself");
    const std::string tool = guest.is_container() ? "pct" : "qm";
    if (!options.empty()) steps.push_back("run: " + tool + " set " + guest.id + options);
    return joined(steps, " and ");
}

std::set<std::uint32_t> vmids_in_difference(std::string_view one, std::string_view other) {
    std::vector<std::pair<std::uint32_t, std::string_view>> different;
    std::ranges::set_symmetric_difference(numbers_in(one), numbers_in(other),
                                          std::back_inserter(different));
    std::set<std::uint32_t> vmids;
    for (const auto& number : different) vmids.insert(number.first);
    return vmids;
}

}  // namespace cfsgate::pve
