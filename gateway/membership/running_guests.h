// SPDX-License-Identifier: Apache-2.0
// Finds the processes of the guests that run on this host.
//
// It uses the same evidence as Proxmox VE, but accepts it only from root, because a running guest can
// get its node fenced. pvestatd's reports would not do: they omit guests that are configured elsewhere.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "store/base/result.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {

/// The time since this host's boot, which nobody can set.
using Uptime = std::chrono::milliseconds;
Uptime current_uptime();

struct RunningGuest {
    std::uint32_t vmid = 0;
    GuestType type = GuestType::Qemu;
    std::uint32_t pid = 0;     ///< 0 for a container
    bool is_incoming = false;  ///< the target of a migration, and not known to have resumed
    Uptime started = {};       ///< 0 for a container
};

Result<std::vector<RunningGuest>> list_running_guests();

/// Whether an HA service of this host uses the watchdog, which then resets the host if that service
/// loses its lock.
bool is_watchdog_armed();

}  // namespace cfsgate::gateway::daemon
