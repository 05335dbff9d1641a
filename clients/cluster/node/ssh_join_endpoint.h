// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "clients/cluster/node/join_endpoint.h"
#include "clients/cluster/node/ssh.h"

namespace cfsgate::clients {

/// A member that root reaches over SSH. It may run any version of cfsgate, or pmxcfs.
std::unique_ptr<JoinEndpoint> make_ssh_join_endpoint(SshClient ssh, std::string host);

}  // namespace cfsgate::clients
