// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/merge.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/changes/past_trees.h"
#include "gateway/changes/trial_file.h"
#include "gateway/control/change_reports.h"
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "gateway/membership/fork_notices.h"
#include "replication/cluster_sequencer.h"
#include "replication/lineage/fork_file.h"
#include "store/files/snapshot_list.h"

namespace cfsgate::gateway::daemon {
namespace {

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
            paths.emplace_back(normalized_path(context.tree.stored_path(one)));
        if (std::ranges::none_of(
                fork.paths, [&](const auto& change) { return is_within(change.first, path); })) {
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

void describe_merge(const store::ForkMerge& merge, responses::Merged& response) {
    for (const store::MergedPath& path : merge.paths) {
        response.paths.push_back({path.path, std::string(path.in_fork),
                                  std::string(path.in_cluster), std::string(to_string(path.action)),
                                  path.why});
    }
    for (const store::DoubleGuest& guest : merge.double_guests)
        response.double_guests.push_back({guest.vmid, guest.fork_node, guest.cluster_node});
}

Result<store::ForkMerge> perform_merge(ControlContext& context, const requests::Merge& request,
                                       const replication::Fork& fork, responses::Merged& response,
                                       const std::stop_token& stop) {
    store::MergeChoices choices{
        CFSGATE_TRY(chosen_paths(context, fork, request.take)), {}, request.credentials};
    choices.keep = CFSGATE_TRY(chosen_paths(context, fork, request.keep));
    choices.displaced_at = static_cast<std::uint32_t>(fork.time);
    for (const std::string& path : choices.take) {
        if (std::ranges::count(choices.keep, path) > 0)
            return fail(Errno::Invalid, "cannot both take and keep " + path + "; choose one");
    }
    store::ForkMerge merge;
    const auto source = [&]() -> Result<Planner> {
        std::shared_ptr<const store::PastState> tree;
        if (!request.discard)
            tree =
                std::make_shared<store::PastState>(CFSGATE_TRY(tree_at(context, fork.snapshot())));
        return Planner([&, tree](const store::PathListing& now,
                                 const store::ClusterFacts& facts) -> Result<store::Plan> {
            if (!tree) {
                merge = store::discard_fork(now, fork.paths);
                return merge.plan;
            }
            const store::PathListing forked = CFSGATE_TRY(store::list_tree(*tree));
            choices.on_trial = paths_on_trial(forked, now);
            merge = store::merge_fork(now, forked, fork.paths, choices, facts);
            return merge.plan;
        });
    };
    ChangeOrder order{.command = "merge",
                      .source = source,
                      .keeps_present = true,
                      .advice = "leave that out with --keep, or "};
    insist_on_preview(request, order);
    const ChangeOutcome outcome = CFSGATE_TRY(execute(context, order, stop));
    describe_changes(outcome, request.dry_run, response);
    describe_merge(merge, response);
    response.previous_state = outcome.snapshot;
    return merge;
}

}  // namespace

Result<std::optional<responses::Merged>> respond(ControlContext& context,
                                                 const requests::Merge& request,
                                                 const std::stop_token& stop) {
    if (context.cluster == nullptr)
        return fail(Errno::NotSupported, "this node is not in a cluster");
    const replication::ClusterStatus cluster = context.cluster->cluster_status();
    if (request.rejoin) {
        if (!cluster.is_foreign)
            return fail(Errno::Invalid, "this node does not stay out of the cluster");
        if (!request.dry_run) context.cluster->give_up_state();
        return std::nullopt;
    }
    CFSGATE_TRY(context.store.check_files());
    replication::Fork fork = CFSGATE_TRY(select_fork(context, request.fork));
    responses::Merged response;
    response.fork = fork.id;
    response.snapshot = fork.snapshot();
    if (!request.discard) {
        CFSGATE_TRY(check_fork_snapshot(context, fork));
        // The takeover that made the fork may still be in progress.
        if (cluster.configuration.state != replication::GroupState::InSync) {
            return fail(Errno::Busy,
                        "this node is not in sync with the cluster; see cfsgate status");
        }
        fork = CFSGATE_TRY(replication::read_fork(context.state_directory, fork.id));
    }
    const store::ForkMerge merge =
        CFSGATE_TRY(perform_merge(context, request, fork, response, stop));
    replication::ChangedPaths conflicts;
    for (const store::MergedPath& path : merge.paths) {
        if (path.action == store::MergedPath::Action::Conflict)
            conflicts.insert(fork.paths.extract(path.path));
        if (path.is_lasting) conflicts[path.path] = store::kUnknownAncestor;
        if (path.action == store::MergedPath::Action::Apply) fork.paths.erase(path.path);
    }
    response.conflicts = conflicts.size();
    if (request.dry_run) return response;
    CFSGATE_TRY(context.forks->abandon(fork.paths));
    fork.paths = std::move(conflicts);
    CFSGATE_TRY(fork.paths.empty() ? context.forks->close(fork.id)
                                   : replication::write_fork(context.state_directory, fork));
    return response;
}

}  // namespace cfsgate::gateway::daemon
