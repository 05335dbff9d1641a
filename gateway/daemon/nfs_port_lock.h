// SPDX-License-Identifier: Apache-2.0
// Passes the NFS ports from `cfsgated --refuse-nfs` to a daemon, however that daemon was started.
#pragma once

#include <cstdint>
#include <string>

#include "store/base/log.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

/// Each side locks its own byte of the file `nfs-ports` before it looks at the other's, so at least
/// one sees the other. The refuser exits when it sees a daemon, and the daemon waits for that.
class NfsPortLock {
public:
    enum class Side : std::uint8_t { Daemon, Refuser };

    /// The file is next to the control socket. If it cannot be locked, that is logged, and the
    /// other side counts as absent: both must work without it.
    NfsPortLock(const std::string& control, Side side, const Logger& log);

    bool sees_other_side() const;
    /// Gives up after a few seconds.
    void await_other_side() const;

private:
    UniqueFd file_;
    Side side_;
};

}  // namespace cfsgate::gateway::daemon
