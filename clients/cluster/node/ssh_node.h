// SPDX-License-Identifier: Apache-2.0
// Another host, over SSH. It needs only a POSIX shell and Debian's base tools, so it can be a node
// with any version of cfsgate, a pmxcfs node or a QNetd server.
#pragma once

#include <memory>

#include "clients/cluster/model/action.h"
#include "clients/cluster/node/node.h"
#include "clients/cluster/node/ssh.h"

namespace cfsgate::clients {

std::unique_ptr<Node> make_ssh_node(SshClient ssh, Target target);

}  // namespace cfsgate::clients
