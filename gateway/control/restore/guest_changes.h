// SPDX-License-Identifier: Apache-2.0
// What a restore does to guests, whose disks and processes it cannot roll back.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/model/operation.h"
#include "store/tree/read_view.h"

namespace cfsgate::gateway::daemon {

struct GuestChange {
    enum class Kind : std::uint8_t { Settings, Snapshots, Disks, Recreated, Deleted };

    std::uint32_t vmid = 0;
    std::string node;            ///< that owns it now; for a recreated guest, afterwards
    std::string lock;            ///< the file that Proxmox VE locks on that node
    Kind kind = Kind::Settings;  ///< the most serious difference
    /// Any of "running", "possibly running", "locked" and "HA-managed".
    std::vector<std::string> in_use = {};
    bool is_moved = false;  ///< to another node

    /// Equal for two plans that affect the guest alike.
    std::string key() const;
    bool needs_override() const {
        return !in_use.empty() && (is_moved || kind == Kind::Deleted || kind == Kind::Disks);
    }
};
std::string_view to_string(GuestChange::Kind kind);

/// The guests whose configurations `operations` change in `now`, by VMID. `is_running` returns none if it
/// does not know, which on a node that runs Proxmox VE counts as possibly running.
Result<std::vector<GuestChange>> guest_changes(
    const store::ReadView& now, const std::vector<Operation>& operations,
    const std::function<std::optional<bool>(std::uint32_t vmid)>& is_running);

/// Why these changes need --force; empty if they do not.
std::string override_needed(const std::vector<GuestChange>& changes);

}  // namespace cfsgate::gateway::daemon
