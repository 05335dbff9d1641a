// SPDX-License-Identifier: Apache-2.0
// Detects another running daemon before the store is opened. The directory lock misses pmxcfs or an
// older cfsgate binary if its lock file was moved away, or deleted in another PID namespace.
#pragma once

#include <string>

#include "gateway/daemon/probe.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// What only one daemon can use at a time. Leave a name empty if the resource is disabled or was
/// inherited from the previous process: a probe would wait for this process itself.
struct ExclusiveResources {
    std::string ipc_service;
    std::string mount_point;
    std::string control_socket;
};

/// Changes nothing. Errors: Busy, naming the resource that is in use; system errors.
Status check_unused(const ExclusiveResources& resources, Prober& prober);

}  // namespace cfsgate::gateway::daemon
