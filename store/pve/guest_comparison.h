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

/// Those of the current configuration, including unused ones.
bool has_same_disks(const Guest& one, const Guest& other);
/// Whether the storage holds the same for both: attached or not, and of the same size where stated.
bool has_same_volumes(const Guest& one, const Guest& other);
bool has_same_snapshots(const Guest& one, const Guest& other);
/// False if their creation records show that the VMID was used twice.
bool may_be_same_guest(const Guest& one, const Guest& other);

/// The keys that differ in the current configuration, without `lock`.
std::vector<std::string> differing_settings(const Guest& one, const Guest& other);
/// Whether Proxmox VE takes this key to describe the process that is running.
bool is_hardware(const Guest& guest, std::string_view key);

/// The numbers that two versions of a file with permissions or jobs may use differently as VMIDs.
std::set<std::uint32_t> vmids_in_difference(std::string_view one, std::string_view other);

}  // namespace cfsgate::pve
