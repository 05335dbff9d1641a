// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/history/review.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTakeFromFork{.name = "take",
                               .value = "PATH",
                               .help = "use this node's version of PATH and all below it",
                               .repeats = true};
constexpr Option kKeepInCluster{.name = "keep",
                                .value = "PATH",
                                .help = "keep the cluster's version of PATH and all below it",
                                .repeats = true};
constexpr Option kDiscardFork{.name = "discard",
                              .help = "keep the cluster's version of everything"};
constexpr Option kMergeCredentials{
    .name = "credentials",
    .help = "also overwrite and delete keys, certificates and private files"};
constexpr Option kRejoin{.name = "rejoin",
                         .help =
                             "on a node that stays out: adopt the cluster's state, and keep "
                             "this node's for a merge"};

Preview preview_merge(const responses::Merged& merge, bool discards) {
    Preview preview{merge};
    const auto padded = [](std::string text, std::size_t width) {
        return text.append(width - std::min(width, text.size()), ' ');
    };
    if (!merge.paths.empty()) preview.lines.emplace_back("ACTION    THIS NODE  CLUSTER    PATH");
    for (const responses::MergedPath& path : merge.paths) {
        preview.lines.push_back(padded(path.action, 10) + padded(path.fork, 11) +
                                padded(path.cluster, 11) + path.path +
                                (path.why.empty() ? "" : " (" + path.why + ")"));
    }
    for (const responses::DoubleGuest& guest : merge.double_guests) {
        preview.lines.push_back("warning: guest " + std::to_string(guest.vmid) +
                                " may be running twice: the cluster has it on " +
                                guest.cluster_node + ", and this node had it on " +
                                guest.fork_node);
    }
    preview.question =
        discards ? "Discard the changes of fork " + merge.fork + "?" : "Apply these changes?";
    if (merge.previous_state)
        preview.result.push_back("saved the previous state as snapshot " + *merge.previous_state);
    if (merge.conflicts > 0) {
        preview.result.push_back(counted(merge.conflicts, "conflict") +
                                 ". To compare: cfsgate diff PATH@" + merge.snapshot +
                                 "; to choose: cfsgate merge --take PATH or --keep PATH");
    }
    if (merge.dry_run) {
        preview.result.emplace_back("nothing was changed");
    } else if (merge.conflicts == 0) {
        preview.result.push_back(std::string(discards ? "discarded" : "merged") +
                                 "; to delete this node's former state: cfsgate snapshot delete " +
                                 merge.snapshot);
    } else {
        preview.code = kFailed;
    }
    return preview;
}

int rejoin_cluster(const Arguments& arguments) {
    const Answer answer = ask(arguments.control, requests::Merge{.rejoin = true});
    if (!answer.response) return report(answer.error);
    return report_success(
        arguments, *answer.response,
        {"This node is adopting the cluster's state. Then run: cfsgate merge --dry-run"});
}

int run_merge(const Arguments& arguments) {
    requests::Merge request{.discard = arguments.has(kDiscardFork),
                            .credentials = arguments.has(kMergeCredentials)};
    if (!arguments.operands.empty()) request.fork = arguments.operands[0];
    for (const std::string& path : arguments.texts(kTakeFromFork))
        request.take.push_back(tree_path(arguments, path));
    for (const std::string& path : arguments.texts(kKeepInCluster))
        request.keep.push_back(tree_path(arguments, path));
    const bool chooses = !request.take.empty() || !request.keep.empty();
    if (request.discard && chooses)
        return report({kUsage, "merge: --discard cannot be combined with --take or --keep"});
    if (arguments.has(kRejoin)) {
        if (!chooses && !request.discard && !arguments.has(kDryRun))
            return rejoin_cluster(arguments);
        return report({kUsage, "merge: --rejoin cannot be combined with other options"});
    }
    const auto ask_daemon = [&](const std::optional<nlohmann::json>& response) {
        const auto preview = response
                                 ? std::optional(responses::decode<responses::Merged>(*response))
                                 : std::nullopt;
        requests::Merge next = request;
        set_review_fields(next, arguments, preview ? &*preview : nullptr);
        if (preview) next.fork = preview->fork;
        return ask(arguments.control, next);
    };
    return run_reviewed(arguments, {ask_daemon, [&](const nlohmann::json& response) {
                                        return preview_merge(
                                            responses::decode<responses::Merged>(response),
                                            request.discard);
                                    }});
}

}  // namespace

const DeclaredCommand kMergeCommand({
    .name = "merge",
    .operands = "[FORK]",
    .summary = "Merge or discard changes after a split-brain",
    .description =
        "Run it on the node that cfsgate status names. Compares that node's former state with the "
        "cluster's and their common ancestor, and applies what does not conflict under Proxmox "
        "VE's "
        "locks. Runtime state is never merged. Exits with 1 while conflicts remain. FORK is an ID "
        "from cfsgate status; the default is the oldest.",
    .examples = {"cfsgate merge --dry-run", "cfsgate merge --take storage.cfg --keep nodes/n1",
                 "cfsgate merge --discard"},
    .options = {kTakeFromFork, kKeepInCluster, kDiscardFork, kMergeCredentials, kRejoin,
                kAllowChange, kForceChange, kPreviewedPlan, kWithoutAsking, kDryRun},
    .run = run_merge,
    .listed = {Section::Backup, 6},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
