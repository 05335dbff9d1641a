// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/control/restore/merge_plan.h"
#include "gateway/control/restore/restorer.h"
#include "gateway/file_system/by_path.h"
#include "gateway/membership/fork_notices.h"
#include "replication/cluster_sequencer.h"
#include "replication/lineage/fork_file.h"
#include "store/files/snapshot_list.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

Result<replication::Fork> select_fork(const ControlContext& context,
                                      const std::optional<std::string>& id) {
    for (const replication::Fork& fork :
         CFSGATE_TRY(replication::list_forks(context.state_directory))) {
        if (!id || fork.id == *id || fork.snapshot() == *id) return fork;
    }
    return fail(Errno::NotFound, (id ? "this node has no unmerged fork '" + *id + "'"
                                     : std::string("this node has no unmerged changes")) +
                                     "; cfsgate status names the nodes that have some");
}

/// A mistyped choice would silently leave the path to the default.
Result<std::vector<std::string>> chosen_paths(const ControlContext& context,
                                              const replication::Fork& fork,
                                              const std::vector<std::string>& typed) {
    std::vector<std::string> paths;
    for (const std::string& one : typed) {
        const std::string& path =
            paths.emplace_back(store::normalized_path(context.tree.stored_path(one)));
        if (std::ranges::none_of(fork.paths, [&](const auto& change) {
                return store::is_within(change.first, path);
            })) {
            return fail(Errno::Invalid,
                        "the fork has no change to '" + one + "'; see cfsgate merge --dry-run");
        }
    }
    return paths;
}

/// recover and repair can set the snapshot aside with the rest of a store.
Status check_fork_snapshot(const ControlContext& context, const replication::Fork& fork) {
    const auto snapshots = CFSGATE_TRY(store::list_snapshots(context.state_directory));
    if (std::ranges::count(snapshots, fork.snapshot(), &store::SnapshotFile::name) != 0) return {};
    return fail(Errno::NotFound, "the snapshot " + fork.snapshot() +
                                     " is missing; look for it in a store that was " +
                                     "set aside in " + context.state_directory +
                                     ", or end the report with cfsgate merge --discard");
}

/// Needs no snapshot.
MergePlan plan_discard(const replication::Fork& fork) {
    MergePlan plan;
    for (const auto& [path, ancestor] : fork.paths) {
        plan.paths.push_back(
            {path, ancestor ? "changed" : "created", "", MergedPath::Action::Keep});
    }
    return plan;
}

void describe_merge(const MergePlan& plan, json& answer) {
    json& paths = answer["paths"] = json::array();
    for (const MergedPath& path : plan.paths) {
        paths.push_back({{"path", path.path},
                         {"fork", std::string(path.in_fork)},
                         {"cluster", std::string(path.in_cluster)},
                         {"action", std::string(to_string(path.action))},
                         {"why", path.why}});
    }
    json& guests = answer["double_guests"] = json::array();
    for (const DoubleGuest& guest : plan.double_guests) {
        guests.push_back({{"vmid", guest.vmid},
                          {"fork_node", guest.fork_node},
                          {"cluster_node", guest.cluster_node}});
    }
}

Result<MergePlan> perform_merge(ControlContext& context, const requests::Merge& request,
                                const replication::Fork& fork, json& answer,
                                const std::stop_token& stop) {
    const MergeChoices choices{CFSGATE_TRY(chosen_paths(context, fork, request.take)),
                               CFSGATE_TRY(chosen_paths(context, fork, request.keep)),
                               request.credentials};
    MergePlan plan;
    const auto planner = [&](const TreeThen& now,
                             const TreeThen& then) -> Result<store::RestorePlan> {
        plan =
            CFSGATE_TRY(plan_fork_merge(*now.view, *then.view, fork.paths, choices,
                                        [&](const Inode& inode) { return then.is_purged(inode); }));
        return store::RestorePlan{plan.operations, {}};
    };
    const RestoreOutcome outcome = CFSGATE_TRY(restore_paths(
        context,
        {.source = [&] { return tree_at(context, fork.snapshot()); },
         .paths = {},
         .dry_run = request.dry_run,
         .force = request.force,
         .keeps_present = true,
         .reviewed_guests = request.reviewed ? std::optional(request.guests) : std::nullopt,
         .planner = planner},
        stop));
    describe_merge(plan, answer);
    answer["guests"] = describe_guest_changes(outcome.guests);
    if (!outcome.snapshot.empty()) answer["previous_state"] = outcome.snapshot;
    const std::string refusal = request.force ? "" : override_needed(outcome.guests);
    if (!refusal.empty()) answer["refusal"] = refusal;
    return plan;
}

bool has_running_node(const replication::ClusterStatus& cluster, const ForkNotices& forks) {
    return std::ranges::any_of(cluster.nodes, [&](const auto& node) {
        return node.online && node.id != cluster.self && !forks.stays_out(node.name);
    });
}

Result<json> answer_merge(ControlContext& context, const requests::Merge& request,
                          const std::stop_token& stop) {
    if (context.cluster == nullptr)
        return fail(Errno::NotSupported, "this node is not in a cluster");
    const replication::ClusterStatus cluster = context.cluster->cluster_status();
    if (request.rejoin) {
        if (!cluster.stays_out())
            return fail(Errno::Invalid, "this node does not stay out of the cluster");
        // Otherwise nodes that have all given up would serve their outdated state.
        if (!cluster.is_foreign && !has_running_node(cluster, *context.forks)) {
            return fail(Errno::Busy,
                        "there is no running node to rejoin; cfsgate status shows what to do");
        }
        if (!request.dry_run) context.cluster->give_up_state();
        return json::object();
    }
    CFSGATE_TRY(context.store.check_files());
    replication::Fork fork = CFSGATE_TRY(select_fork(context, request.fork));
    json answer{{"fork", fork.id}, {"snapshot", fork.snapshot()}, {"dry_run", request.dry_run}};
    replication::ChangedPaths conflicts;
    if (request.discard) {
        describe_merge(plan_discard(fork), answer);
    } else {
        CFSGATE_TRY(check_fork_snapshot(context, fork));
        // The takeover that made the fork may still be in progress.
        if (cluster.configuration.state != replication::GroupState::InSync) {
            return fail(Errno::Busy,
                        "this node is not in sync with the cluster; see cfsgate status");
        }
        fork = CFSGATE_TRY(replication::read_fork(context.state_directory, fork.id));
        const MergePlan plan = CFSGATE_TRY(perform_merge(context, request, fork, answer, stop));
        for (const MergedPath& path : plan.paths) {
            if (path.action == MergedPath::Action::Conflict)
                conflicts.insert(fork.paths.extract(path.path));
            if (path.is_lasting) conflicts[path.path] = replication::kUnknownAncestor;
            if (path.action == MergedPath::Action::Apply) fork.paths.erase(path.path);
        }
    }
    answer["conflicts"] = conflicts.size();
    if (request.dry_run) return answer;
    CFSGATE_TRY(context.forks->abandon(fork.paths));
    fork.paths = std::move(conflicts);
    CFSGATE_TRY(fork.paths.empty() ? context.forks->close(fork.id)
                                   : replication::write_fork(context.state_directory, fork));
    return answer;
}

}  // namespace

extern const ControlCommand kMerge = serve(answer_merge);

}  // namespace cfsgate::gateway::daemon
