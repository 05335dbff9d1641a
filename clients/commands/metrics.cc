// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {
namespace {

int run_metrics(const Arguments& arguments) {
    const auto answer = ask(arguments.control, requests::Metrics{});
    if (!answer.response || arguments.json) return report(arguments, answer);
    // A collector for Prometheus reads it as it is: no name of the tree is in it.
    std::fputs(answer.decoded().text.c_str(), stdout);
    return finish_output();
}

}  // namespace

const DeclaredCommand kMetricsCommand({
    .name = "metrics",
    .summary = "Print metrics in the Prometheus text format",
    .description = "To serve the metrics over HTTP instead, set metrics-listen in cfsgate.conf.",
    .run = run_metrics,
    .listed = {Section::Status, 5},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
