// SPDX-License-Identifier: Apache-2.0
// How a daemon takes the place of another one where no systemd keeps its mount. The new process copies the descriptors of
// the mount from the old one (pidfd_getfd(2)) and asks it to end as for a restart. The old one gives up its store and all
// else, and stays until the new one serves. If that fails, it starts its own program again, with the same mount.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "gateway/daemon/handover/mount_type.h"
#include "gateway/fuse/mount.h"

namespace cfsgate::gateway::daemon {

/// Copies the mount of a running daemon and asks it to leave its place. Errors: NotFound if no such daemon runs there;
/// NotSupported for one of a release that did it otherwise, or of a unit of systemd, which would start it again; what the system says. It goes on then.
Result<fuse::MountDescriptors> ask_for_place(const std::string& pid_file, MountType type);

/// Whether this program could go on with the mount of that daemon; also if there is none. Changes nothing.
/// Errors: NotSupported.
Status check_mount_of_running(const std::string& pid_file);

/// Waits until the successor serves, and returns true; or false if it has ended before. `mount`: our own copies.
bool await_successor(const fuse::MountDescriptors& mount);

/// Replaces this process by a new start of its program, which goes on with the mount. Returns only if that is impossible.
void start_again(const fuse::MountDescriptors& mount, const std::vector<std::string>& arguments,
                 bool is_in_foreground);

}  // namespace cfsgate::gateway::daemon
