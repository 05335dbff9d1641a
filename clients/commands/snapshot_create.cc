// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients {
namespace {

int run_snapshot_create(const Arguments& arguments) {
    requests::SnapshotCreate request;
    if (!arguments.operands.empty()) request.name = arguments.operands[0];
    const auto answer = ask(arguments.control, request);
    if (!answer.response || arguments.json) return report(arguments, answer);
    std::puts(answer.decoded().name.c_str());
    return kOk;
}

}  // namespace

const DeclaredCommand kSnapshotCreateCommand({
    .name = "snapshot create",
    .operands = "[NAME]",
    .summary = "Save the current state as a named snapshot",
    .description =
        "The snapshot is stored on this node only, and is kept until you delete it. NAME has up to "
        "64 letters, digits, hyphens and underscores, and defaults to at-TIME.",
    .examples = {"cfsgate snapshot create before-upgrade"},
    .run = run_snapshot_create,
    .listed = {Section::History, 11},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
