// SPDX-License-Identifier: Apache-2.0
// datacenter.cfg: lines "KEY: VALUE", where many values are property strings.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "store/pve/used_guest_ids.h"

namespace cfsgate::pve {

/// The property `name` of the setting `key`. Empty if it is missing, or if the setting is invalid,
/// because Proxmox VE then uses the default.
std::string datacenter_setting(std::string_view text, std::string_view key, std::string_view name);

/// The VMIDs for new guests: from `lower`, and below `upper`.
struct VmidRange {
    std::uint64_t lower = 100;
    std::uint64_t upper = 1'000'000;
    bool is_unique = false;  ///< no VMID that was ever used
};
/// From the setting `next-id`.
VmidRange vmid_range(std::string_view text);
std::optional<std::uint64_t> next_free_vmid(const std::set<std::uint64_t>& taken, VmidRange range,
                                            const UsedGuestIds& used = {});

}  // namespace cfsgate::pve
