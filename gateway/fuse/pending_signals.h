// SPDX-License-Identifier: Apache-2.0
// Decides whether a signal may interrupt a change. FUSE does not report which signal arrived, but the
// signal stays pending until the caller's system call returns.
#pragma once

#include <sys/types.h>

#include <string_view>

namespace cfsgate::gateway::fuse {

/// Whether the text of /proc/TID/status shows a pending signal, neither blocked nor ignored, that
/// - asks the process to stop (SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGKILL),
/// - is SIGALRM, which programs use for timeouts, or
/// - has no handler and will terminate the process.
/// False if the text lacks one of the signal masks.
bool shows_stop_signal(std::string_view status);

/// The same for a thread. False if that is unknown: the thread is outside the daemon's PID namespace
/// (FUSE reports 0), or /proc cannot be read. Takes no lock that a waiting caller can hold.
bool has_stop_signal(pid_t thread);

}  // namespace cfsgate::gateway::fuse
