// SPDX-License-Identifier: Apache-2.0
// `cfsgated --shadow`: the daemon's store and control socket, fed by a running pmxcfs. It has no mount,
// IPC service, export or cluster connection, and writes nothing in pmxcfs's directories.
#pragma once

#include "gateway/daemon/options.h"

namespace cfsgate::gateway::daemon {

/// Runs in the foreground until a signal stops it. Returns the exit code.
int run_shadow(const Options& options);

}  // namespace cfsgate::gateway::daemon
