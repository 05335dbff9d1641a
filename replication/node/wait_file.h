// SPDX-License-Identifier: Apache-2.0
// The file `waiting` in the run directory. It lets a restarted daemon continue its predecessor's wait
// for other daemons (daemon_wait.h).
//
// Format 1: the line "cfsgate waiting 1", then the wait's deadline and the time of writing, each as
// 64-bit little-endian milliseconds of the steady clock.
#pragma once

#include <string>

#include "replication/node/daemon_wait.h"
#include "replication/node/run_file.h"
#include "store/base/log.h"

namespace cfsgate::replication {

/// The file is not flushed, because a reboot begins a new wait. So does a missing or invalid file.
/// Threads: the node's.
class WaitFile {
public:
    /// Borrows the wait, and restores it from the file. Without a directory it does nothing.
    WaitFile(const std::string& run_directory, DaemonWait& wait, SteadyTime now, Logger log);

    /// Writes or removes the file. Call it every second, and at the end.
    void update(SteadyTime now);

private:
    RunFile file_;
    const DaemonWait& wait_;
};

}  // namespace cfsgate::replication
