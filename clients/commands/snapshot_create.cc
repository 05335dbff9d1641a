// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"

namespace cfsgate::clients {
namespace {

int run_snapshot_create(const Arguments& arguments) {
    requests::SnapshotCreate request;
    if (!arguments.operands.empty()) request.name = arguments.operands[0];
    int code = kOk;
    const auto response = ask_and_report(arguments, request, code);
    if (response && !arguments.json) std::printf("%s\n", text_field(*response, {"name"}).c_str());
    return code;
}

}  // namespace

const Command kSnapshotCreateCommand{
    .name = "snapshot create",
    .operands = "[NAME]",
    .summary = "Save the current state as a named snapshot",
    .description =
        "The snapshot is stored on this node only, and is kept until you delete it. NAME has up to "
        "64 letters, digits, hyphens and underscores, and defaults to at-TIME.",
    .examples = {"cfsgate snapshot create before-upgrade"},
    .run = run_snapshot_create,
};

}  // namespace cfsgate::clients
