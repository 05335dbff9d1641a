// SPDX-License-Identifier: Apache-2.0
#include <cstdio>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/change.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

int run_snapshot(const Arguments& arguments) {
    return report(arguments, ask(arguments.control, requests::Snapshot{}));
}

int run_snapshot_create(const Arguments& arguments) {
    requests::SnapshotCreate request;
    if (!arguments.operands.empty()) request.name = arguments.operands[0];
    const auto answer = ask(arguments.control, request);
    if (!answer.response || arguments.json) return report(arguments, answer);
    std::puts(answer.decoded().name.c_str());
    return kOk;
}

int run_snapshot_list(const Arguments& arguments) {
    const auto answer = ask(arguments.control, requests::SnapshotList{});
    if (!answer.response || arguments.json) return report(arguments, answer);
    std::vector<TableRow> rows;
    for (const responses::Snapshot& snapshot : answer.decoded().snapshots) {
        rows.push_back({count_text(snapshot.version), "#" + std::to_string(snapshot.sequence),
                        time_text(snapshot.written), snapshot.kind,
                        count_text(snapshot.entries) + " entries",
                        std::to_string(snapshot.bytes) + " bytes", snapshot.name});
    }
    print_lines(table_lines(rows));
    return kOk;
}

int run_snapshot_delete(const Arguments& arguments) {
    return report(arguments,
                  ask(arguments.control, requests::SnapshotDelete{arguments.operands[0]}));
}

}  // namespace

const DeclaredCommand kSnapshotCommand({
    .name = "snapshot",
    .summary = "Write an automatic snapshot",
    .description =
        "The snapshot is subject to history retention. To keep one, use \"cfsgate snapshot "
        "create\".",
    .run = run_snapshot,
    .use = {Reach::Socket, InShadow::Allowed},
});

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

const DeclaredCommand kSnapshotListCommand({
    .name = "snapshot list",
    .summary = "List the snapshots on this node",
    .description =
        "Prints the version, journal record, time, kind, size and name of each snapshot.",
    .run = run_snapshot_list,
    .listed = {Section::History, 12},
    .use = {Reach::Socket, InShadow::Allowed},
});

const DeclaredCommand kSnapshotDeleteCommand({
    .name = "snapshot delete",
    .operands = "NAME",
    .summary = "Delete a named snapshot",
    .description =
        "Deletes the snapshot from this node. The current files are not affected. Deleting a "
        "snapshot fork-ID permanently discards the changes that await cfsgate merge.",
    .examples = {"cfsgate snapshot delete before-upgrade"},
    .run = run_snapshot_delete,
    .listed = {Section::History, 13},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
