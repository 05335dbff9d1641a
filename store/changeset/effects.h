// SPDX-License-Identifier: Apache-2.0
// What a change set does to guests, whose disks and processes no file can roll back.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "store/changeset/change_set.h"
#include "store/pve/file_table.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::store {

/// Sets `plan.guests`, and adds to its effects and refusals.
void name_effects(const ChangeSet& changes, Plan& plan);

/// The storages that could no longer hold a guest's volumes, each with one such guest.
std::map<std::string, std::uint32_t> storages_taken(const ChangeSet& changes);

/// The guests of the source that do not exist afterwards, or whose VMID another guest has then.
std::set<std::uint32_t> vanished_guests(const ChangeSet& changes);

/// The files that have entries for guests.
inline constexpr std::array kReferringFiles{pve::kUserFile, pve::kJobsFile, pve::kCronFile,
                                            pve::kReplicationFile};

/// Whether the file has firewall rules, permissions or jobs for the guest. A reference whose meaning
/// is unclear counts.
bool refers_to_guest(const PathListing& tree, const std::string& path, std::uint32_t vmid);

}  // namespace cfsgate::store
