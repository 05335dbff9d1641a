// SPDX-License-Identifier: Apache-2.0
// A silly rename looks the same for unlink(2) and rename(2). If the client is this host's kernel, the
// calling thread is waiting for the reply, and its kernel stack in /proc shows which call it made.
#pragma once

namespace cfsgate::gateway::nfs {

/// The calls that wait for a silly rename, on any NFS mount of this host.
struct SillyCallers {
    bool unlinks = false;
    bool renames = false;
    /// Whether all threads were visible. That takes CAP_SYS_ADMIN, CAP_SYS_PTRACE and the host's PID
    /// namespace.
    bool is_complete = false;
};

/// If the search takes more than a second, both calls count as found. Threads: any.
SillyCallers find_silly_callers();

}  // namespace cfsgate::gateway::nfs
