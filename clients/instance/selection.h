// SPDX-License-Identifier: Apache-2.0
// Selects the instance on which a command runs. An instance is a state directory and, if one is
// running, the daemon that serves it, with that daemon's socket, mount point and NFS port.
//
// The options name only some of these parts, and the others default to those of the host's daemon.
// Selection therefore makes the parts agree before any command runs. The part from the most specific
// source decides, and the daemon's own status says which directory it serves. If the parts cannot be
// made to agree, the command is refused; it never runs on a mixture of two instances.
#pragma once

#include <optional>
#include <string>

#include "clients/cli/arguments.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {

struct Selection {
    std::optional<AskError> refusal = {};  ///< the command must not run
    /// The command may run, but reads the store of a shadow that is not recording. The text says what
    /// is missing.
    std::optional<std::string> outdated = {};
};

/// Unless it refuses, the paths in `arguments` then belong to one instance. `control` becomes empty
/// if only the files of the selected state directory can be used.
Selection select_instance(const Command& command, Arguments& arguments);

/// Fails if the instance's daemon was last started with `mount-type = none`. Its mount point is then
/// a plain directory, or another daemon's mount. Does not query the daemon, which may hang.
Status check_has_mount(const Arguments& arguments);

}  // namespace cfsgate::clients
