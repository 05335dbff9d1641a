// SPDX-License-Identifier: Apache-2.0
// The sequencer of shadow mode: pmxcfs orders all changes, so ours go through its mount.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "gateway/shadow/follower.h"
#include "replication/sequencer.h"

namespace cfsgate::gateway::shadow {

/// Performs a change only if check_view() accepts it, and answers when the follower has recorded it.
/// Owns the thread "shadow-writer", the only one that touches the mount.
class ShadowSequencer : public replication::Sequencer {
public:
    /// Runs check_view() for a whole plan, so that the caller can refuse before its first write.
    /// Errors: those of check_view(); TimedOut if pmxcfs hangs.
    virtual Status check_plan(const std::vector<Operation>& operations) = 0;
    /// Reads a virtual file of pmxcfs. Errors: system errors; TimedOut.
    virtual Result<std::string> read_virtual(const std::string& name) = 0;
};

/// Borrows the store and the follower, which its stop() also stops.
std::unique_ptr<ShadowSequencer> make_mount_writer(std::string mount_point, store::Store& store,
                                                   Follower& follower);

}  // namespace cfsgate::gateway::shadow
