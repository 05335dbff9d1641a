// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/commands.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "gateway/changes/guest_activity.h"
#include "gateway/changes/trial.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/server.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/by_path.h"
#include "gateway/file_system/origins.h"
#include "gateway/file_system/requester.h"
#include "replication/cluster_sequencer.h"
#include "replication/values/values.h"
#include "store/base/reading.h"

namespace cfsgate::gateway::daemon {

namespace {

using requests::UnknownKeys;

/// When a request runs in shadow mode.
enum class InShadow : std::uint8_t {
    Refused,
    IfCurrent,     ///< once the shadow has caught up with pmxcfs
    EvenIfBehind,  ///< also if that fails: history stays readable, and deleting it frees space
    AtOnce,        ///< even while the follower waits for the disk
};

struct ControlCommand {
    const char* name;
    UnknownKeys unknown_keys;
    InShadow in_shadow;
    Result<nlohmann::json> (*run)(ControlContext&, const nlohmann::json&, UnknownKeys,
                                  const std::stop_token&);
};

Result<nlohmann::json> encode_response(Status done) {
    CFSGATE_TRY(std::move(done));
    return nlohmann::json::object();
}

template <class Response>
Result<nlohmann::json> encode_response(Result<Response> result) {
    const Response response = CFSGATE_TRY(std::move(result));
    nlohmann::json object = responses::encode(response);
    if constexpr (requires { response.body; }) {
        if (const auto& body = response.body)
            object[kBody] = nlohmann::json::binary({body->begin(), body->end()});
    }
    return object;
}

}  // namespace

template <class Request>
Result<nlohmann::json> decode_and_respond(ControlContext& context, const nlohmann::json& object,
                                          UnknownKeys unknown_keys, const std::stop_token& stop) {
    // Defined in commands/. A request without such an overload does not link. Another return type
    // does not compile, because those files are in the same batch of the unity build.
    Result<typename Request::Response> respond(ControlContext&, const Request&,
                                               const std::stop_token&);
    const Request request = CFSGATE_TRY(requests::decode<Request>(object, unknown_keys));
    return encode_response(respond(context, request, stop));
}

namespace {

template <class Request>
constexpr ControlCommand serve(UnknownKeys unknown_keys, InShadow in_shadow) {
    return {Request::kCommand, unknown_keys, in_shadow, decode_and_respond<Request>};
}

/// Only a request that changes no existing data may ignore unknown keys.
constexpr std::array kCommands{
    serve<requests::Backup>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Check>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Checkout>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::ClusterLog>(UnknownKeys::Ignored, InShadow::Refused),
    serve<requests::Confirm>(UnknownKeys::Refused, InShadow::AtOnce),
    serve<requests::Diff>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Export>(UnknownKeys::Ignored, InShadow::IfCurrent),
    serve<requests::Fetch>(UnknownKeys::Ignored, InShadow::IfCurrent),
    serve<requests::FollowEdits>(UnknownKeys::Ignored, InShadow::AtOnce),
    serve<requests::ForceQuorum>(UnknownKeys::Refused, InShadow::Refused),
    serve<requests::Get>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::History>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::HistoryPurge>(UnknownKeys::Refused, InShadow::EvenIfBehind),
    serve<requests::Log>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Ls>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Merge>(UnknownKeys::Refused, InShadow::Refused),
    serve<requests::Metrics>(UnknownKeys::Ignored, InShadow::AtOnce),
    serve<requests::Mkdir>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Mv>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::NfsClients>(UnknownKeys::Ignored, InShadow::Refused),
    serve<requests::Put>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Restore>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Rm>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Rollback>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::SavedState>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Saves>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Search>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Show>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Snapshot>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::SnapshotCreate>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::SnapshotDelete>(UnknownKeys::Refused, InShadow::EvenIfBehind),
    serve<requests::SnapshotList>(UnknownKeys::Ignored, InShadow::EvenIfBehind),
    serve<requests::Status>(UnknownKeys::Ignored, InShadow::AtOnce),
    serve<requests::Sync>(UnknownKeys::Ignored, InShadow::IfCurrent),
    serve<requests::Tree>(UnknownKeys::Ignored, InShadow::IfCurrent),
    serve<requests::Try>(UnknownKeys::Refused, InShadow::IfCurrent),
    serve<requests::Values>(UnknownKeys::Ignored, InShadow::Refused),
    serve<requests::Verify>(UnknownKeys::Ignored, InShadow::Refused),
    serve<requests::Watch>(UnknownKeys::Ignored, InShadow::AtOnce),
};

Status prepare_in_shadow(const ControlContext& context, const ControlCommand& command) {
    if (command.in_shadow == InShadow::Refused) {
        return fail(Errno::NotSupported, std::string(command.name) +
                                             " is not available in shadow mode: cfsgate only "
                                             "follows pmxcfs's database on this host");
    }
    if (command.in_shadow == InShadow::AtOnce) return {};
    Status current = context.catch_up_shadow();
    return command.in_shadow == InShadow::EvenIfBehind ? Status() : current;
}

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
    return {context.node, read_guest_activities(metrics, read(".clusterlog")),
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
    context_.export_show = parts.export_show;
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
    CFSGATE_TRY(requests::decode_field(request, "command", name));
    const auto* const command = std::ranges::find(kCommands, name, &ControlCommand::name);
    if (command == kCommands.end()) {
        return fail(Errno::NotImplemented, "'" + name + "': unknown command");
    }
    if (context_.catch_up_shadow) CFSGATE_TRY(prepare_in_shadow(context_, *command));
    if (command->unknown_keys == UnknownKeys::Refused) {  // it can change something
        const Caller process{.pid = requester.pid, .door = store::Door::Mount};
        const store::Origin origin = Activity(context_.files).origins().of(process);
        requester.person = {.login = origin.login, .user = origin.user};
    }
    const ReadingFor purpose(command->name);
    return command->run(context_, request, command->unknown_keys, stop);
}

}  // namespace cfsgate::gateway::daemon
