// SPDX-License-Identifier: Apache-2.0
// Performs the requests of the control socket.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "gateway/control/command.h"
#include "store/base/log.h"

namespace cfsgate::gateway::daemon {

/// Threads: any, each request on its own.
class ControlCommands {
public:
    using StatusSource = std::function<Result<nlohmann::json>(bool with_checksum)>;

    /// Borrows the store, the files, the export, the worker, the values, the cluster and its quorum (none in local mode).
    ControlCommands(store::Store& store, FileSystem& files, std::string state_directory,
                    std::chrono::milliseconds deadline, StatusSource status, const NfsService& nfs,
                    PurgeWorker& purges, const replication::Values& values,
                    replication::ClusterSequencer* cluster, ForcedQuorum* forced_quorum,
                    Logger log);
    ~ControlCommands();

    /// Errors: NotImplemented for an unknown command, Invalid for a missing field, and those of the
    /// command.
    Result<nlohmann::json> run(const nlohmann::json& request, const std::stop_token& stop);

private:
    std::unique_ptr<TreeAccess> tree_;
    ControlContext context_;
    std::unique_ptr<Trial> trial_;
};

}  // namespace cfsgate::gateway::daemon
