// SPDX-License-Identifier: Apache-2.0
// Uses the service as its users do: the mounts, the IPC service, and the directories that it writes to.
//
// Each probe runs in a child, because the kernel can block it beyond SIGKILL. The child holds a lock on
// its target, so a target that hangs keeps one child, however often it is probed. No probe opens a stored
// file, creates a name in the state directory, or changes or flushes the tree. None needs quorum.
#pragma once

#include <string>
#include <vector>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// Whether this process sees the processes and mounts of the daemon's users. From a container or a
/// sandbox, probes would report the caller's own restrictions.
bool is_on_host_of(const std::string& control, const responses::Status& status);

/// Takes at most kAnswerTimeout. `export_mounts`: where this host has mounted the daemon's exports.
health::Findings probe_service(const std::string& control, const responses::Status& status,
                               const std::vector<std::string>& export_mounts);

}  // namespace cfsgate::clients
