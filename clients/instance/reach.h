// SPDX-License-Identifier: Apache-2.0
// Which parts of an instance each command uses, and how it behaves in shadow mode.
#pragma once

#include <cstdint>

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

enum class Reach : std::uint8_t {
    None,    ///< only its operands
    Socket,  ///< only the daemon's socket
    Daemon,  ///< the daemon, and also its state directory or mount point
    Store,   ///< the daemon if one serves the state directory, and otherwise the files
    Files,   ///< only the state directory
    Mount,   ///< only the mount point; the daemon may be hung, so it is never queried
    Export,  ///< the daemon's NFS port
    Host,    ///< this host's services and corosync, which belong to one instance
};

enum class InShadow : std::uint8_t {
    Refused,
    Allowed,
    Reads,         ///< if the shadow is not recording, it runs, but warns and fails
    NeedsCurrent,  ///< refused if the shadow is not recording
};

struct InstanceUse {
    Reach reach = Reach::Host;
    InShadow in_shadow = InShadow::Refused;
};

/// A command that is not listed gets the most restrictive use.
InstanceUse instance_use(const Command& command, const Arguments& arguments);

}  // namespace cfsgate::clients
