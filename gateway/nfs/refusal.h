// SPDX-License-Identifier: Apache-2.0
// A hard NFS mount waits for its server indefinitely, and a process that is closing a written file
// cannot even be killed. While the host shuts down, the daemon will not return, so this stand-in
// takes its port and fails every call.
#pragma once

#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::nfs {

/// Answers every call on these listening sockets with an RPC error, which Linux reports as EIO.
/// Returns only if the system fails.
Status refuse_calls(const std::vector<UniqueFd>& listeners);

}  // namespace cfsgate::gateway::nfs
