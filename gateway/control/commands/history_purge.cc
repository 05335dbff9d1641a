// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <vector>

#include "gateway/control/command.h"
#include "gateway/control/purge_worker.h"
#include "gateway/file_system/await.h"
#include "gateway/file_system/by_path.h"
#include "gateway/membership/fork_notices.h"
#include "replication/cluster_sequencer.h"
#include "replication/core/purge_message.h"
#include "store/files/catalog.h"
#include "store/files/layout.h"
#include "store/history/saves/save.h"

namespace cfsgate::gateway::daemon {
namespace {

using Members = std::vector<NodeId>;

Status can_order(const replication::ClusterSequencer* cluster) {
    if (cluster == nullptr) return fail(Errno::NotSupported, "this node is not in a cluster");
    const auto status = cluster->cluster_status();
    if (!cluster->quorate()) {
        return fail(Errno::NoAccess,
                    "this node has no quorum: " + status.why_not_quorate.value_or(""));
    }
    if (status.configuration.state != replication::GroupState::InSync) {
        return fail(Errno::Busy, "this node is out of sync with the cluster; see cfsgate status");
    }
    return {};
}

Result<responses::Purged> purge_here(const ControlContext& context, const std::string& path) {
    const store::PurgeReport report = CFSGATE_TRY(context.purges.purge(path));
    const auto items = CFSGATE_TRY(store::list_state_directory(context.state_directory));
    responses::Purged purged{report.records, report.snapshots, report.saves, report.still_there,
                             report.unreadable};
    for (const store::DirectoryItem& item : items) {
        if (!item.may_hold_secrets || item.role == store::FileRole::Store) continue;
        // The report already lists corrupt files.
        if (item.name.starts_with(store::kDamagedPrefix)) continue;
        if (item.name == "config.db" || item.name == "config.db-wal" ||
            item.name == "config.db-shm") {
            purged.config_db = !context.purges.keeps_copy();
        } else {
            purged.not_purged.push_back(item.name);
        }
    }
    for (const store::UnmergedFiles& files : report.unmerged) {
        for (const std::string& file : files.paths)
            purged.unmerged.push_back({file, files.snapshot});
    }
    return purged;
}

/// By name: the members that got it besides this node, and the nodes of the list that did not.
/// Nodes announce only that they have forks, so any of them may spare content of this path.
responses::PurgedNodes describe_members(const ControlContext& context, Members members) {
    const replication::ClusterStatus status = context.cluster->cluster_status();
    responses::PurgedNodes nodes;
    std::vector<std::string> unmerged;
    for (const auto& node : status.nodes) {
        const bool member = std::erase(members, NodeId(node.id)) > 0;
        if (node.id == status.self.value()) continue;
        (member ? nodes.asked : nodes.missed).push_back(node.name);
        if (member && !context.forks->announced_by(node.id, node.name).empty())
            unmerged.push_back(node.name);
    }
    for (const NodeId id : members) {  // what the list does not know
        if (id != status.self) nodes.asked.push_back("node " + std::to_string(id.value()));
    }
    if (!unmerged.empty()) nodes.unmerged = std::move(unmerged);
    return nodes;
}

}  // namespace

/// Takes the path out of this node's past, and with `all_nodes` asks the other members of the group to do
/// the same. Before anything is done: NotSupported in local mode, NoAccess without quorum, Busy out of
/// sync, Invalid and NameTooLong for a path that cannot be sent. Once this node has done it, what kept the
/// others from being asked; the text says so.
Result<responses::Purged> respond(ControlContext& context, const requests::HistoryPurge& request,
                                  const std::stop_token& stop) {
    const std::string path = context.tree.stored_path(request.path);
    if (!request.all_nodes) return purge_here(context, path);
    const std::string wanted = normalized_path(path);
    if (const Status good = replication::check_purge_path(wanted); !good) {
        return fail(good.error().code, "--all-nodes: " + good.error().detail);
    }
    CFSGATE_TRY(can_order(context.cluster));
    responses::Purged answer = CFSGATE_TRY(purge_here(context, wanted));
    const auto members =
        await<Members>([&](auto done) { context.cluster->order_purge(wanted, std::move(done)); },
                       context.deadline, stop);
    if (!members) {
        return fail(members.error().code,
                    "history was purged on this node, but the request to the other nodes failed: " +
                        members.error().detail);
    }
    answer.nodes = describe_members(context, *members);
    return answer;
}

}  // namespace cfsgate::gateway::daemon
