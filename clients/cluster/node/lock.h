// SPDX-License-Identifier: Apache-2.0
// Keeps other commands, on every node, from changing the same thing between reading and writing it.
#pragma once

#include <memory>
#include <string>

#include "clients/cluster/model/operation_record.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/base/worker.h"

namespace cfsgate::clients {

/// Releases the lock when it is destroyed.
class HeldLock {
public:
    virtual ~HeldLock() = default;
};

/// Held by all that change corosync.conf, also by the original's tools.
inline constexpr const char* kConfigurationLock = "file-corosync_conf";

/// Held by commands that make this host a member of a cluster, or take it out, from their first look to their end.
/// Another lock than kConfigurationLock, which such a command leaves to those that it starts. Waits for others, and says
/// so on stderr when it takes long. Errors: TimedOut, and what the system says.
Result<std::unique_ptr<HeldLock>> lock_membership();

/// Whether a process on this host is known to hold the lock of that scope.
bool is_command_running(LogScope scope);

/// It is renewed for as long as it lives: others may take one that nobody has touched for two minutes.
class ClusterLock final : public HeldLock {
public:
    /// Waits for others; says on stderr for whom when it takes long. That of a command that was killed is taken
    /// at once on the same host, and after two minutes on another one. `control`: the socket of the daemon, which
    /// knows the holder. Errors: TimedOut, and what the system says.
    /// Also accepts the absolute path of a guest's lock file (pve::Lock::local) as `name`.
    static Result<std::unique_ptr<HeldLock>> hold(const std::string& control,
                                                  const std::string& mount,
                                                  const std::string& name);

    ~ClusterLock() override;

private:
    UniqueFd here_;
    std::string everywhere_;  // a directory of the tree; empty: not taken
    std::unique_ptr<Worker> renewal_;
};

}  // namespace cfsgate::clients
