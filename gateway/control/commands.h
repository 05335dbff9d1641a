// SPDX-License-Identifier: Apache-2.0
// Performs the requests of the control socket.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/control/command.h"
#include "store/base/log.h"
#include "store/model/operation.h"

namespace cfsgate::gateway::daemon {

/// The parts of the daemon that not every mode has; see ControlContext.
struct OptionalParts {
    const NfsService* nfs = nullptr;
    ForcedQuorum* forced_quorum = nullptr;
    ForkNotices* forks = nullptr;
    std::function<std::map<std::uint32_t, std::string>()> stray_guests = {};  ///< see ClusterFacts
    std::function<Status()> catch_up_shadow = {};
    std::function<Status(const std::vector<Operation>&)> check_shadow_plan = {};
    /// Reads one of pmxcfs's virtual files.
    std::function<Result<std::string>(const std::string& name)> read_from_pmxcfs = {};
    std::vector<std::string> export_show = {};
};

/// Threads: any, each request on its own.
class ControlCommands {
public:
    using StatusSource = std::function<Result<responses::Status>(bool with_checksum)>;

    /// Borrows the store, the files, the worker, the values, the cluster (none in local mode) and the parts.
    ControlCommands(store::Store& store, replication::Sequencer& sequencer, FileSystem& files,
                    std::string state_directory, std::string node,
                    std::chrono::milliseconds deadline, StatusSource status, PurgeWorker& purges,
                    const replication::Values& values, replication::ClusterSequencer* cluster,
                    OptionalParts parts, Logger log);
    ~ControlCommands();

    /// Errors: NotImplemented for an unknown command, Invalid for a field that is missing,
    /// malformed or unknown, and those of the command.
    Result<nlohmann::json> run(const nlohmann::json& request, const std::stop_token& stop);
    Result<responses::Status> status() const { return full_status(context_, false); }

private:
    std::unique_ptr<TreeAccess> tree_;
    ControlContext context_;
    std::unique_ptr<Trial> trial_;
};

}  // namespace cfsgate::gateway::daemon
