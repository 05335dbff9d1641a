// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"

namespace cfsgate::clients {
namespace {

int run_metrics(const Arguments& arguments) {
    int code = kOk;
    const auto response = ask_and_report(arguments, requests::Metrics{}, code);
    if (!response || arguments.json) return code;
    // A collector for Prometheus reads it as it is: no name of the tree is in it.
    const std::string text = text_field(*response, {"text"});
    if (std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0) {
        return report({kFailed, "cannot write to standard output"});
    }
    return kOk;
}

}  // namespace

const Command kMetricsCommand{
    .name = "metrics",
    .summary = "Print metrics in the Prometheus text format",
    .description = "To serve the metrics over HTTP instead, set metrics-listen in cfsgate.conf.",
    .run = run_metrics,
};

}  // namespace cfsgate::clients
