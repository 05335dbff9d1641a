// SPDX-License-Identifier: Apache-2.0
// The network between two hosts: `join` tries it by itself, and administrators for as long as they want.
#include <cstdio>

#include "clients/cluster/node/join_protocol.h"
#include "clients/cluster/node/network_probe.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

constexpr Option kAnswer{.name = "answer",
                         .help = "respond to probes on the local address ADDRESS"};
constexpr Option kOnce{.name = "once", .help = "with --answer: exit after the first test"};
constexpr Option kTrialSeconds{.name = "seconds",
                               .value = "SECONDS",
                               .help = "duration of the test, or how long to respond",
                               .initial = "10",
                               .max = 86400};

int run_cluster_probe(const Arguments& arguments) {
    const std::string& address = arguments.operands[0];
    const std::chrono::seconds time(arguments.number(kTrialSeconds));
    if (arguments.has(kAnswer)) {
        const Status answered =
            answer_trials(address, time, arguments.has(kOnce) ? Trials::One : Trials::All);
        return answered ? kOk : refuse(arguments, answered.error().detail, kFailed);
    }
    const auto trial = try_network(address, time);
    if (!trial) return refuse(arguments, trial.error().detail, kFailed);
    const auto problems = problems_of_network(*trial, "to " + address);
    if (arguments.json) {
        print_json(join_protocol::encode_report(*trial));
        return kOk;
    }
    std::printf("%u of %u packets answered; round-trip time: median %.2f ms, p99 %.2f ms\n",
                trial->answered, trial->sent, trial->median_ms, trial->worst_ms);
    for (const Problem& problem : problems) {
        std::fprintf(stderr, "problem: %s\n    %s\n", problem.text.c_str(), problem.cure.c_str());
    }
    return problems.empty() ? kOk : kFailed;
}

}  // namespace

const DeclaredCommand kClusterProbeCommand({
    .name = "cluster probe",
    .operands = "ADDRESS",
    .summary = "Test the latency, loss and MTU of a network",
    .description =
        "Start a responder with --answer on one host, then probe its address from another.",
    .examples = {"cfsgate cluster probe --answer 10.10.10.1 --seconds 60",
                 "cfsgate cluster probe 10.10.10.1"},
    .options = {kAnswer, kOnce, kTrialSeconds},
    .run = run_cluster_probe,
    .listed = {Section::Networks, 2},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
