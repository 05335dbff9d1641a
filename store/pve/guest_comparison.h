// SPDX-License-Identifier: Apache-2.0
// How two versions of a guest's configuration differ.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/pve/guest_config.h"

namespace cfsgate::pve {

/// The volumes of the current configuration, including unused ones. A bind mount or a device of the
/// host is no volume.
bool has_same_disks(const Guest& one, const Guest& other);
/// The same, but `one` may have further disks.
bool has_all_disks_of(const Guest& one, const Guest& other);
/// Whether the storage holds the same for both: attached, pending or neither, and of the same size where stated.
bool has_same_volumes(const Guest& one, const Guest& other);
bool has_same_snapshots(const Guest& one, const Guest& other);

enum class Identity : std::uint8_t { Unknown, Same, Other };
/// Whether two configurations with one VMID are those of one guest. Proxmox VE's `uid` decides, and
/// without one what history has `recorded`. Clones share the rest of `meta`, so that can only tell
/// two guests apart.
Identity identity_of_guests(const Guest& one, const Guest& other, Identity recorded);

/// The keys that differ in the current configuration, without `lock`.
std::vector<std::string> differing_settings(const Guest& one, const Guest& other);
/// Whether Proxmox VE takes this key to describe the process that is running.
bool is_hardware(const Guest& guest, std::string_view key);
/// How to give a guest the settings of `wanted` with Proxmox VE: "run: qm set 100 --memory '512'".
/// Keys that the command cannot take from the file, or that may hold a secret, are only named.
std::string advice_for_settings(const Guest& guest, const Guest& wanted);

/// The numbers that two versions of a file with permissions or jobs may use differently as VMIDs.
std::set<std::uint32_t> vmids_in_difference(std::string_view one, std::string_view other);

}  // namespace cfsgate::pve
