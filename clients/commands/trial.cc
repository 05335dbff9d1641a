// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/moment.h"
#include "clients/terminal/output.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTrialDuration{.name = "for",
                                .value = "DURATION",
                                .help = "time until the rollback, such as 90s or 1h",
                                .initial = "5m"};

constexpr Option kRollBackNow{.name = "rollback", .help = "roll a pending trial back now"};
constexpr Option kTrialNode{.name = "node",
                            .value = "NAME",
                            .help = "the node that started the trial, if several have one"};

template <class Request>
int end_trial(const Arguments& arguments, const std::string& outcome) {
    Request request;
    if (arguments.has(kTrialNode)) request.node = arguments.text(kTrialNode);
    const auto answer = ask(arguments.control, request);
    if (!answer.response || arguments.json) return report(arguments, answer);
    const responses::Trial trial = answer.decoded();
    for (const std::string& note : trial.notes) print_line(note);
    print_line(outcome + ": " + joined(trial.paths));
    return kOk;
}

bool is_missing_from_tree(const Arguments& arguments, const std::string& path) {
    return ask(arguments.control, requests::Ls{.path = path, .count = 0}).error.name == "NotFound";
}

/// A trial accepts a path that does not exist yet, so a misread one would protect nothing.
bool may_mean_working_directory(const Arguments& arguments, const std::string& operand) {
    return !relative_path_hint(arguments, operand).empty() &&
           is_missing_from_tree(arguments, operand) &&
           (operand.find('/') == std::string::npos ||
            !is_missing_from_tree(
                arguments, tree_path(arguments, "./" + operand.substr(0, operand.rfind('/')))));
}

int run_try(const Arguments& arguments) {
    if (arguments.has(kRollBackNow) != arguments.operands.empty())
        return report({kUsage, "try: specify either PATH or --rollback; see cfsgate try --help"});
    if (arguments.has(kRollBackNow)) return end_trial<requests::Rollback>(arguments, "rolled back");
    const auto seconds = parse_duration(arguments.text(kTrialDuration));
    if (!seconds) {
        return report({kUsage, "invalid value '" + arguments.text(kTrialDuration) +
                                   "' for --for: " + seconds.error().detail});
    }
    requests::Try request{.seconds = *seconds};
    for (const std::string& operand : arguments.operands) {
        request.paths.push_back(tree_path(arguments, operand));
        if (request.paths.back().starts_with('/')) {
            return report(
                {kUsage, "cannot try '" + operand + "': it is not below " + arguments.mount});
        }
        if (may_mean_working_directory(arguments, operand)) {
            return report({kUsage, "cannot try '" + operand + "': it does not exist in " +
                                       arguments.mount + relative_path_hint(arguments, operand) +
                                       ", and otherwise an absolute path"});
        }
    }
    const auto answer = ask(arguments.control, request);
    if (!answer.response || arguments.json) return report(arguments, answer);
    for (const std::string& path : request.paths) {
        if (ask(arguments.control, requests::Ls{.path = path, .count = 0}).response) continue;
        print_line("note: '" + path + "' does not exist yet; the rollback deletes it");
    }
    print_line("Make your changes now. Unless you run 'cfsgate confirm' by " +
               time_text(std::time(nullptr) + *seconds) +
               ", these are rolled back: " + joined(answer.decoded().paths));
    return kOk;
}

int run_confirm(const Arguments& arguments) {
    return end_trial<requests::Confirm>(arguments, "confirmed");
}

}  // namespace

const DeclaredCommand kTryCommand({
    .name = "try",
    .operands = "[PATH...]",
    .forms = {"PATH...", "--rollback"},
    .summary = "Roll back changes unless they are confirmed in time",
    .description =
        "Run it before a change that could lock you out. Unless cfsgate confirm follows, this node "
        "restores each PATH and deletes files created in it, also after a reboot. Without quorum "
        "the rollback waits. Any node can confirm the trial or roll it back. Guest configurations, "
        "HA files and corosync.conf are refused, and so is sdn, except for sdn/firewall.",
    .examples = {"cfsgate try --for 5m firewall", "cfsgate try --rollback"},
    .options = {kTrialDuration, kRollBackNow, kTrialNode},
    .run = run_try,
    .listed = {Section::History, 7},
    .use = {Reach::Socket, InShadow::Allowed},
});

const DeclaredCommand kConfirmCommand({
    .name = "confirm",
    .summary = "Keep the changes made since cfsgate try",
    .examples = {"cfsgate confirm"},
    .options = {kTrialNode},
    .run = run_confirm,
    .listed = {Section::History, 8},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
