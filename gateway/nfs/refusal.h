// SPDX-License-Identifier: Apache-2.0
// A hard NFS mount waits for its server indefinitely, and a process that is closing a written file
// cannot even be killed. When the server will not return, as during a shutdown, this stand-in
// takes its port and fails every call.
#pragma once

#include <functional>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::nfs {

/// Answers every call on these listening sockets with an RPC error, which Linux reports as EIO.
/// Returns if the system fails, or once `is_needed` is false, which it asks several times a second.
Status refuse_calls(const std::vector<UniqueFd>& listeners, const std::function<bool()>& is_needed);

}  // namespace cfsgate::gateway::nfs
