// SPDX-License-Identifier: Apache-2.0
#include <chrono>
#include <cstdio>
#include <thread>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kVerifyPatience{30};
constexpr std::chrono::milliseconds kBetweenVerifyLooks{100};

std::optional<responses::Verification> last_of(const responses::Status& status) {
    return status.cluster ? status.cluster->last_verification : std::nullopt;
}

/// The first status with another result than `before`.
StatusAnswer wait_for_result(const Arguments& arguments,
                             const std::optional<responses::Verification>& before) {
    const auto end = Clock::now() + kVerifyPatience;
    while (Clock::now() < end) {
        StatusAnswer answer = ask_status(arguments.control);
        if (!answer.status) return answer;
        if (const auto last = last_of(*answer.status); last && last != before) return answer;
        std::this_thread::sleep_for(kBetweenVerifyLooks);
    }
    return {{},
            {kFailed,
             "verification timed out after 30 s; check 'cfsgate status --all' for a later result"},
            {}};
}

int run_verify(const Arguments& arguments) {
    const StatusAnswer before = ask_status(arguments.control);
    if (!before.status) return report(before.error);
    const Answer asked = ask(arguments.control, requests::Verify{});
    if (!asked.response) return report(asked.error);
    const StatusAnswer result = wait_for_result(arguments, last_of(*before.status));
    if (!result.status) return report(result.error);
    const bool equal = last_of(*result.status)->equal;
    if (arguments.json) {
        nlohmann::json printed = field(
            result.document, {responses::Status::kCluster, responses::Cluster::kLastVerification});
        printed["ok"] = true;
        print_json(printed);
    } else {
        std::puts(equal ? "equal" : "different");
    }
    return equal ? kOk : kFailed;
}

}  // namespace

const DeclaredCommand kVerifyCommand({
    .name = "verify",
    .summary = "Compare this node's checksum with the cluster's",
    .description =
        "Starts a verification on all nodes and waits up to 30 seconds for the result on this "
        "node. Prints \"equal\", or prints \"different\" and exits with 1. Run it on the member "
        "with the lowest node ID; it fails elsewhere.",
    .run = run_verify,
    .listed = {Section::Status, 7},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
