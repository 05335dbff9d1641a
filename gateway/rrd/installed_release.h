// SPDX-License-Identifier: Apache-2.0
// The installed release of Proxmox VE, according to dpkg.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>

#include "store/base/log.h"

namespace cfsgate::gateway::rrd {

/// Threads: one at a time.
class InstalledRelease {
public:
    /// `database` is dpkg's administrative directory.
    InstalledRelease(std::string database, Logger log);

    /// The major version of pve-manager; empty if it is not installed. Runs dpkg-query whenever the
    /// database has changed, so an upgrade takes effect without a restart. While that fails, the
    /// previous result stays.
    std::optional<unsigned> major_version();

private:
    const std::string database_;
    const Logger log_;
    std::optional<std::filesystem::file_time_type>
        queried_;  ///< the database's time at the last query
    std::chrono::steady_clock::time_point next_attempt_;
    std::optional<unsigned> version_;
};

}  // namespace cfsgate::gateway::rrd
