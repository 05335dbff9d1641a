// SPDX-License-Identifier: Apache-2.0
// The answer to `cfsgate status`. docs/reference/api.md describes its keys.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/control/forced_quorum.h"
#include "gateway/control/server.h"
#include "gateway/daemon/link_watch.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/daemon/watchdog.h"
#include "gateway/file_system/file_system.h"
#include "gateway/fuse/mount.h"
#include "gateway/ipc/service.h"
#include "gateway/nfs/service.h"
#include "gateway/p9/service.h"
#include "gateway/rrd/metric_files.h"
#include "replication/cluster_sequencer.h"
#include "store/base/json.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The sources of the numbers; borrowed.
struct StatusSources {
    const Options& options;
    std::string node_name;
    std::uint32_t start_time = 0;  ///< seconds since 1970
    store::Store& store;
    const Database& database;
    const replication::Sequencer& sequencer;
    const FileSystem& files;
    const fuse::Mount& mount;
    const NfsService& nfs;
    const P9Service& p9;
    const ipc::Service* ipc = nullptr;                       ///< none where it is off
    const rrd::MetricFiles* metric_files = nullptr;          ///< none without the IPC service
    const replication::ClusterSequencer* cluster = nullptr;  ///< none in local mode
    const Watchdog* watchdog = nullptr;                      ///< none without systemd's watchdog
    const LinkWatch* links = nullptr;                        ///< none in local mode
    const ForcedQuorum* forced_quorum = nullptr;             ///< the same
};

/// Touches no mount. Errors: those of reading the store.
Result<nlohmann::json> make_status(const StatusSources& sources, const ControlCounters& control,
                                   bool with_checksum);

}  // namespace cfsgate::gateway::daemon
