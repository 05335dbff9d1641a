// SPDX-License-Identifier: Apache-2.0
// Loads the members' SSH host keys.
#pragma once

#include <string>

#include "clients/cli/arguments.h"
#include "clients/cluster/node/ssh.h"

namespace cfsgate::clients {

/// With the host keys that the daemon serves; with none if it does not run. Needs no quorum.
SshClient load_member_ssh(const Arguments& arguments);
/// The same with the members of `configuration` instead of those in this host's corosync.conf.
SshClient load_member_ssh(const Arguments& arguments, const std::string& configuration);
/// The same for use before corosync starts, when the daemon may be stopped, hung or pmxcfs. Reads
/// the mount, or else the control socket or the offline store, each with a timeout.
SshClient load_member_ssh_at_boot(const Arguments& arguments);

}  // namespace cfsgate::clients
