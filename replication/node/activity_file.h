// SPDX-License-Identifier: Apache-2.0
// The file `serving` in the run directory. A node that serves alone has no member that could tell it
// so after a restart, and would lose its HA locks to a node that joins meanwhile.
#pragma once

#include <string>

#include "replication/node/activity_record.h"
#include "replication/node/run_file.h"
#include "store/base/log.h"

namespace cfsgate::replication {

/// The file is not flushed, because a reboot ends all activity. Threads: the node's.
class ActivityFile {
public:
    /// Borrows the record, and restores it from the file. Without a directory it does nothing.
    ActivityFile(const std::string& run_directory, ActivityRecord& record, Logger log);

    /// Writes or removes the file. Call it every second, and at the end.
    void update();

private:
    RunFile file_;
    ActivityRecord& record_;
};

}  // namespace cfsgate::replication
