// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <vector>

#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/history/guest_locks.h"
#include "clients/history/restore_flow.h"
#include "clients/question.h"
#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"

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

void print_merge_table(const nlohmann::json& answer) {
    const auto& paths = list_field(answer, {"paths"});
    if (!paths.empty()) print_line("ACTION    THIS NODE  CLUSTER    PATH");
    const auto padded = [](std::string text, std::size_t width) {
        return text.append(width - std::min(width, text.size()), ' ');
    };
    for (const nlohmann::json& path : paths) {
        const std::string why = text_field(path, {"why"});
        print_line(padded(text_field(path, {"action"}), 10) +
                   padded(text_field(path, {"fork"}), 11) +
                   padded(text_field(path, {"cluster"}), 11) + text_field(path, {"path"}) +
                   (why.empty() ? "" : " (" + why + ")"));
    }
    for (const nlohmann::json& guest : list_field(answer, {"double_guests"})) {
        print_line("warning: guest " + text_field(guest, {"vmid"}) +
                   " may be running twice: the cluster has it on " +
                   text_field(guest, {"cluster_node"}) + ", and this node had it on " +
                   text_field(guest, {"fork_node"}));
    }
    for (const std::string& line : guest_lines(answer)) print_line(line);
}

int print_merge(const Arguments& arguments, const nlohmann::json& answer,
                const requests::Merge& request) {
    const std::uint64_t conflicts = number_field(answer, {"conflicts"}).value_or(0);
    const int code = conflicts > 0 && !request.dry_run ? kFailed : kOk;
    if (arguments.json) {
        print_json(answer);
        return code;
    }
    print_merge_table(answer);
    const std::string snapshot = text_field(answer, {"snapshot"});
    if (answer.contains("refusal")) print_line("needs --force: " + text_field(answer, {"refusal"}));
    if (answer.contains("previous_state")) {
        print_line("saved the previous state as snapshot " +
                   text_field(answer, {"previous_state"}));
    }
    if (conflicts > 0) {
        print_line(std::to_string(conflicts) + (conflicts == 1 ? " conflict" : " conflicts") +
                   ". To compare: cfsgate diff PATH@" + snapshot +
                   "; to choose: cfsgate merge --take PATH or --keep PATH");
    }
    if (request.dry_run) {
        print_line("nothing was changed");
    } else if (conflicts == 0) {
        print_line(std::string(request.discard ? "discarded" : "merged") +
                   "; to delete this node's former state: cfsgate snapshot delete " + snapshot);
    }
    return code;
}

int rejoin_cluster(const Arguments& arguments) {
    const Answer answer = ask(arguments.control, requests::Merge{.rejoin = true});
    if (!answer.response) return report(answer.error);
    if (arguments.json) {
        print_json(*answer.response);
    } else {
        print_line("This node is adopting the cluster's state. Then run: cfsgate merge --dry-run");
    }
    return kOk;
}

bool is_merge_accepted(const Arguments& arguments, const nlohmann::json& plan) {
    if (arguments.has(kRestoreWithoutAsking) || arguments.json || !can_ask()) return true;
    print_merge_table(plan);
    return is_confirmed(arguments.has(kDiscardFork)
                            ? "Discard the changes of fork " + text_field(plan, {"fork"}) + "?"
                            : "Apply these changes?");
}

int run_merge(const Arguments& arguments) {
    requests::Merge request{.dry_run = true,
                            .discard = arguments.has(kDiscardFork),
                            .credentials = arguments.has(kMergeCredentials),
                            .force = arguments.has(kForceRestore)};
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
    const Answer plan = ask(arguments.control, request);
    if (!plan.response) return report(plan.error);
    if (arguments.has(kDryRun)) return print_merge(arguments, *plan.response, request);
    if (plan.response->contains("refusal"))
        return report({kFailed, text_field(*plan.response, {"refusal"})});
    if (!is_merge_accepted(arguments, *plan.response))
        return report({kFailed, "nothing was changed"});

    const auto& guests = list_field(*plan.response, {"guests"});
    GuestLocks locks(arguments);
    if (const Status locked = locks.take(guests); !locked)
        return report({kFailed, locked.error().detail});
    request.fork = text_field(*plan.response, {"fork"});
    request.dry_run = false;
    request.reviewed = true;
    for (const nlohmann::json& guest : guests) request.guests.push_back(text_field(guest, {"key"}));
    Answer answer = ask(arguments.control, request);
    if (!answer.response) return report(answer.error);
    report_locks_not_taken(arguments, locks.not_taken(), *answer.response);
    return print_merge(arguments, *answer.response, request);
}

}  // namespace

const Command kMergeCommand{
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
                kForceRestore, kRestoreWithoutAsking, kDryRun},
    .run = run_merge,
};

}  // namespace cfsgate::clients
