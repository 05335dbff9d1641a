// SPDX-License-Identifier: Apache-2.0
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/change.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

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

}  // namespace

const DeclaredCommand kSnapshotListCommand({
    .name = "snapshot list",
    .summary = "List the snapshots on this node",
    .description =
        "Prints the version, journal record, time, kind, size and name of each snapshot.",
    .run = run_snapshot_list,
    .listed = {Section::History, 12},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
