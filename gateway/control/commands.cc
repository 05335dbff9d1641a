// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/commands.h"

#include <algorithm>
#include <array>
#include <utility>

#include "gateway/control/restore/trial.h"
#include "gateway/control/shadow_rules.h"
#include "gateway/file_system/by_path.h"
#include "store/base/reading.h"

namespace cfsgate::gateway::daemon {

// Each is defined in the file of its name in commands/.
extern const ControlCommand kStatus;
extern const ControlCommand kMetrics;
extern const ControlCommand kCheck;
extern const ControlCommand kTree;
extern const ControlCommand kBackup;
extern const ControlCommand kExport;
extern const ControlCommand kSnapshot;
extern const ControlCommand kNfsClients;
extern const ControlCommand kSync;
extern const ControlCommand kVerify;
extern const ControlCommand kGet;
extern const ControlCommand kFetch;
extern const ControlCommand kLs;
extern const ControlCommand kSearch;
extern const ControlCommand kPut;
extern const ControlCommand kRm;
extern const ControlCommand kMkdir;
extern const ControlCommand kMv;
extern const ControlCommand kLog;
extern const ControlCommand kWatch;
extern const ControlCommand kShow;
extern const ControlCommand kDiff;
extern const ControlCommand kRestore;
extern const ControlCommand kMerge;
extern const ControlCommand kHistory;
extern const ControlCommand kCheckout;
extern const ControlCommand kTry;
extern const ControlCommand kConfirm;
extern const ControlCommand kSnapshotCreate;
extern const ControlCommand kSnapshotList;
extern const ControlCommand kSnapshotDelete;
extern const ControlCommand kHistoryPurge;
extern const ControlCommand kValues;
extern const ControlCommand kClusterLog;
extern const ControlCommand kForceQuorum;

namespace {

const std::array kCommands{
    &kStatus,       &kCheck,
    &kTree,         &kSnapshot,
    &kNfsClients,   &kSync,
    &kVerify,       &kGet,
    &kLs,           &kPut,
    &kRm,           &kMkdir,
    &kMv,           &kLog,
    &kShow,         &kDiff,
    &kRestore,      &kSnapshotCreate,
    &kSnapshotList, &kSnapshotDelete,
    &kHistoryPurge, &kValues,
    &kClusterLog,   &kMetrics,
    &kWatch,        &kForceQuorum,
    &kSearch,       &kBackup,
    &kExport,       &kHistory,
    &kCheckout,     &kTry,
    &kConfirm,      &kFetch,
    &kMerge,
};

}  // namespace

ControlCommands::ControlCommands(store::Store& store, FileSystem& files,
                                 std::string state_directory, std::chrono::milliseconds deadline,
                                 StatusSource status, PurgeWorker& purges,
                                 const replication::Values& values,
                                 replication::ClusterSequencer* cluster, OptionalParts parts,
                                 Logger log)
    : tree_(std::make_unique<TreeAccess>(files, deadline)),
      context_{.store = store,
               .files = files,
               .tree = *tree_,
               .state_directory = std::move(state_directory),
               .deadline = deadline,
               .status = std::move(status),
               .nfs = parts.nfs,
               .purges = purges,
               .values = values,
               .cluster = cluster,
               .forced_quorum = parts.forced_quorum,
               .forks = parts.forks,
               .catch_up_shadow = std::move(parts.catch_up_shadow),
               .check_shadow_plan = std::move(parts.check_shadow_plan)},
      trial_(std::make_unique<Trial>(context_, std::move(log))) {
    context_.trial = trial_.get();
}

ControlCommands::~ControlCommands() = default;

Result<nlohmann::json> ControlCommands::run(const nlohmann::json& request,
                                            const std::stop_token& stop) {
    std::string name;
    CFSGATE_TRY(read_field(request, "command", name));
    const auto* const command = std::find_if(kCommands.begin(), kCommands.end(),
                                             [&](const auto* one) { return one->name == name; });
    if (command == kCommands.end()) {
        return fail(Errno::NotImplemented, "'" + name + "': unknown command");
    }
    if (context_.catch_up_shadow) CFSGATE_TRY(prepare_shadow_request(context_, name));
    const ReadingFor purpose((*command)->name);
    return (*command)->run(context_, request, stop);
}

}  // namespace cfsgate::gateway::daemon
