// SPDX-License-Identifier: Apache-2.0
// Makes the place ready on which the tree is mounted.
#pragma once

#include <string>

#include "gateway/daemon/probe.h"
#include "store/base/log.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Unmounts the loopback NFS mount of an earlier daemon, if there is one, to make way for FUSE.
Status unmount_former_loopback(const std::string& path, const Logger& log);

/// Reports what prepare_mount_point() would refuse, and changes nothing: a dead mount stays in place.
Status check_mount_point(const std::string& path, Prober& prober);

/// Creates the directory (0750) if it is missing, and takes away mounts there whose server has
/// died. Returns its path with links resolved. Errors: Busy where a living mount or a foreign file
/// system with content is in the way; what the system says.
Result<std::string> prepare_mount_point(const std::string& path, Prober& prober, const Logger& log);

/// Takes away mounts there whose server has died, and leaves whatever else is there alone. `is_nobodys`: no daemon of
/// this host can be behind one that does not answer, so it is the mount of one that was killed, and is cut.
/// Errors: Busy where another mount does not answer; what the system says.
Status take_away_dead_mounts(const std::string& path, bool is_nobodys, Prober& prober,
                             const Logger& log);

}  // namespace cfsgate::gateway::daemon
