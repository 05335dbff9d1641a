// SPDX-License-Identifier: Apache-2.0
// The sequencer of shadow mode: pmxcfs orders all changes, so ours go through its mount.
#pragma once

#include <memory>
#include <string>

#include "gateway/shadow/follower.h"
#include "replication/sequencer.h"

namespace cfsgate::gateway::shadow {

/// Borrows the store and the follower, which its stop() also stops. A change is answered when the
/// follower has recorded it. Owns the thread "shadow-writer", the only one that touches the mount.
std::unique_ptr<replication::Sequencer> make_mount_writer(std::string mount_point,
                                                          store::Store& store, Follower& follower);

}  // namespace cfsgate::gateway::shadow
