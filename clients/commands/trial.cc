// SPDX-License-Identifier: Apache-2.0
#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "clients/text/moment.h"
#include "clients/text/output.h"
#include "clients/tree_path.h"

namespace cfsgate::clients {
namespace {

constexpr Option kTrialDuration{.name = "for",
                                .value = "DURATION",
                                .help = "time until the rollback, such as 90s or 1h",
                                .initial = "5m"};

std::string paths_on_trial(const nlohmann::json& trial) {
    std::vector<std::string> paths;
    for (const auto& path : list_field(trial, {"paths"})) paths.push_back(text_field(path, {}));
    return joined(paths);
}

int run_try(const Arguments& arguments) {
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
    }
    int code = kOk;
    const auto trial = ask_and_report(arguments, request, code);
    if (!trial || arguments.json) return code;
    for (const std::string& path : request.paths) {
        if (ask(arguments.control, requests::Ls{.path = path, .count = 0}).response) continue;
        print_line("note: '" + path + "' does not exist yet; the rollback deletes it");
    }
    print_line("Make your changes now. Unless you run 'cfsgate confirm' on this node by " +
               time_text(std::time(nullptr) + *seconds) +
               ", these are rolled back: " + paths_on_trial(*trial));
    return kOk;
}

int run_confirm(const Arguments& arguments) {
    int code = kOk;
    const auto trial = ask_and_report(arguments, requests::Confirm{}, code);
    if (trial && !arguments.json) print_line("confirmed: " + paths_on_trial(*trial));
    return code;
}

}  // namespace

const Command kTryCommand{
    .name = "try",
    .operands = "PATH...",
    .summary = "Roll back changes unless they are confirmed in time",
    .description =
        "Run it before a change that could lock you out. Unless cfsgate confirm follows, this node "
        "restores each PATH and deletes files created in it, also after a reboot. Without quorum "
        "the rollback waits. Guest configurations, HA files and corosync.conf are refused.",
    .examples = {"cfsgate try --for 5m firewall"},
    .options = {kTrialDuration},
    .run = run_try,
};

const Command kConfirmCommand{
    .name = "confirm",
    .summary = "Keep the changes made since cfsgate try",
    .examples = {"cfsgate confirm"},
    .run = run_confirm,
};

}  // namespace cfsgate::clients
