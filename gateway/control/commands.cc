// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/commands.h"

#include <algorithm>
#include <array>
#include <utility>

#include "gateway/changes/guest_activity.h"
#include "gateway/changes/trial.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/shadow_rules.h"
#include "gateway/file_system/by_path.h"
#include "replication/cluster_sequencer.h"
#include "replication/values/values.h"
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
extern const ControlCommand kSavedState;
extern const ControlCommand kSaves;
extern const ControlCommand kTry;
extern const ControlCommand kConfirm;
extern const ControlCommand kRollback;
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
    &kMerge,        &kRollback,
    &kSavedState,   &kSaves,
};

Status require_in_sync(const replication::ClusterSequencer* cluster) {
    if (cluster == nullptr) return {};
    if (!cluster->quorate()) return fail(Errno::NoAccess, "this node has no quorum");
    if (cluster->cluster_status().configuration.state == replication::GroupState::InSync) return {};
    return fail(Errno::Busy, "this node is out of sync with the cluster");
}

/// A guest whose state cannot be read is unknown, and so counts as possibly running.
store::ClusterFacts collect_facts(const ControlContext& context, const OptionalParts& parts) {
    const auto read = [&](const std::string& name) {
        return (parts.read_from_pmxcfs ? parts.read_from_pmxcfs(name) : context.tree.get(name))
            .value_or("");
    };
    // The text of .rrd can be two seconds old.
    const std::string metrics =
        parts.read_from_pmxcfs ? read(".rrd") : context.values.current_metrics();
    return {context.node, GuestActivities(metrics, read(".clusterlog")),
            parts.stray_guests ? parts.stray_guests() : std::map<std::uint32_t, std::string>()};
}

/// The engine bypasses the file system layer, whose limits must hold all the same.
Status admit_plan(const ControlContext& context, const OptionalParts& parts,
                  const store::Plan& plan) {
    const FileSystemStatistics room = context.files.statfs();
    const auto view = CFSGATE_TRY(context.store.read());
    auto entries = static_cast<std::int64_t>(room.files_free);
    auto bytes = static_cast<std::int64_t>(room.blocks_free * room.block_bytes);
    std::vector<Operation> operations;
    for (const store::Step& step : plan.steps) {
        const std::string& path =
            std::visit([](const auto& one) -> const auto& { return one.path; }, step.operation);
        if (find_virtual(path)) return fail(Errno::Exists, path + " is a virtual entry");
        if (parts.check_shadow_plan) operations.push_back(step.operation);
        const auto* const write = std::get_if<WriteFile>(&step.operation);
        const bool adds = write != nullptr || std::holds_alternative<MakeDirectory>(step.operation);
        if (!adds && !std::holds_alternative<Delete>(step.operation)) continue;
        if (const auto number = view->resolve(path); number && step.expected) {
            entries += 1;
            bytes += CFSGATE_TRY(view->inode(*number)).size;
        }
        entries -= adds ? 1 : 0;
        bytes -= write != nullptr ? std::ssize(write->data) : 0;
    }
    if (entries < 0) return fail(Errno::NoSpace, "it would exceed entries-max");
    if (bytes < 0) return fail(Errno::NoSpace, "it would exceed tree-bytes-max");
    return parts.check_shadow_plan ? parts.check_shadow_plan(operations) : Status();
}

}  // namespace

ControlCommands::ControlCommands(store::Store& store, replication::Sequencer& sequencer,
                                 FileSystem& files, std::string state_directory, std::string node,
                                 std::chrono::milliseconds deadline, StatusSource status,
                                 PurgeWorker& purges, const replication::Values& values,
                                 replication::ClusterSequencer* cluster, OptionalParts parts,
                                 Logger log)
    : tree_(std::make_unique<TreeAccess>(files, deadline)),
      context_{{store, sequencer, purges.past_mutex(), std::move(state_directory), std::move(node),
                deadline},
               files,
               *tree_,
               std::move(status),
               parts.nfs,
               purges,
               values,
               cluster,
               parts.forced_quorum,
               parts.forks,
               parts.catch_up_shadow} {
    context_.facts = [this, parts] { return collect_facts(context_, parts); };
    context_.admit = [this, parts](const store::Plan& plan) {
        return admit_plan(context_, parts, plan);
    };
    context_.require_current_tree = [cluster, catch_up = std::move(parts.catch_up_shadow)] {
        return catch_up ? catch_up() : require_in_sync(cluster);
    };
    trial_ = std::make_unique<Trial>(context_, std::move(log));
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
