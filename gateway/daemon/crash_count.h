// SPDX-License-Identifier: Apache-2.0
// Counts the daemon's crashes since the host booted. systemd restarts the daemon at once, so
// nothing else would show them.
//
// Both files lie beside the control socket, where a reboot deletes them, so a power failure is no
// crash. `.running` exists from a start until its shutdown, and `.crashes` has the count in
// decimal.
#pragma once

#include <string>

#include "gateway/lifecycle/component_list.h"
#include "store/base/log.h"

namespace cfsgate::gateway::daemon {

/// Counts the previous process if it did not shut down, and posts a notice if that has happened
/// repeatedly. Call it with the lock of `state_directory`, before any component is added. Failures
/// are logged.
void count_crashes(const std::string& control, const std::string& state_directory,
                   ComponentList& components, const Logger& log);

}  // namespace cfsgate::gateway::daemon
