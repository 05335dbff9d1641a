// SPDX-License-Identifier: Apache-2.0
// Operations on a mount that passes from one process to the next. machine.h decides when.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "gateway/fuse/mount.h"

namespace cfsgate::gateway::daemon {

/// Continues the mount with copies of its descriptors. `first`: the tree's version when this process
/// opened it. Errors: NotFound unless it is mounted at `mount_point`; those of Mount::take_over().
Result<std::unique_ptr<fuse::Mount>> resume_mount(FileSystem& files,
                                                  const fuse::MountDescriptors& mount,
                                                  const std::string& mount_point, Version first,
                                                  const Logger& log);

/// Whether this error of resume_mount() means that no binary can resume the mount with this store.
bool is_permanent_failure(Errno error);

/// Fails all waiting and future requests. The dead mount stays, so that nothing is written below it.
void abort_connection(const std::string& mount_point);

/// Closes each connection to the socket for as long as `proceed` returns true. The socket stays
/// open, so that no other user can bind its name.
void refuse_clients(int listener, const std::function<bool()>& proceed);

/// Removes a mount whose connection was aborted: its session considers it unmounted already.
void detach_leftover(const std::string& mount_point, std::uint32_t connection, const Logger& log);

}  // namespace cfsgate::gateway::daemon
