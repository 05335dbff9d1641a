// SPDX-License-Identifier: Apache-2.0
// Keeps a notice for each thing that a newer Proxmox VE needs and cfsgate lacks.
//
// A notice is posted once, so an acknowledgement outlasts restarts. It is withdrawn when an upgrade
// of either side has ended the need, and stays while that cannot be checked.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/files/notices.h"

namespace cfsgate::gateway::daemon {

/// Threads: any.
class UnsupportedFeatures {
public:
    UnsupportedFeatures(std::string state_directory, Logger log);

    /// `key` is without "rrd/". Never waits for the disk.
    void note_metric(std::string_view key) CFSGATE_EXCLUDES(metrics_mutex_);
    /// Brings the state directory up to date, and `notices`, which were read from it.
    void settle(std::vector<store::Notice>& notices) CFSGATE_EXCLUDES(mutex_, metrics_mutex_);

private:
    void post(const store::Notice& notice) CFSGATE_REQUIRES(mutex_);
    void withdraw(const std::string& id) CFSGATE_REQUIRES(mutex_);

    const std::string directory_;
    const Logger log_;
    Mutex mutex_;                                              ///< held while the files change
    std::set<std::string> failed_ CFSGATE_GUARDED_BY(mutex_);  ///< the IDs with a logged error
    Mutex metrics_mutex_;
    std::set<std::string> metric_types_ CFSGATE_GUARDED_BY(metrics_mutex_);  ///< the unknown ones
};

}  // namespace cfsgate::gateway::daemon
