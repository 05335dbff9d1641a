// SPDX-License-Identifier: Apache-2.0
// A silly rename looks the same for unlink(2) and rename(2). If the client is this host's kernel, the
// calling thread is waiting for the reply, and its kernel stack in /proc shows which call it made.
#pragma once

namespace cfsgate::gateway::nfs {

/// Whether a thread is in a silly rename for rename(2), on any NFS mount. Also true if the search
/// does not finish within a second. It needs CAP_SYS_ADMIN and CAP_SYS_PTRACE, and finds only
/// threads in the daemon's PID namespace or below. Threads: any.
bool may_be_replacing_open_file();

}  // namespace cfsgate::gateway::nfs
