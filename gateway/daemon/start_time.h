// SPDX-License-Identifier: Apache-2.0
// `starttime` in .version. The other counters in that file restart from the same values, so Proxmox VE
// serves stale files from its cache unless this one changes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/log.h"

namespace cfsgate::gateway::daemon {

/// Returns `now` (seconds since 1970), or one more than the latest value recorded in `directories` if
/// that is larger, and records the result in each of them. The run directory's record outlasts a
/// restored or full state directory; the state directory's outlasts a reboot. Failures are logged.
std::uint32_t next_start_time(std::uint32_t now, const std::vector<std::string>& directories,
                              const Logger& log);

}  // namespace cfsgate::gateway::daemon
