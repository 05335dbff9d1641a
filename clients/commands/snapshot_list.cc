// SPDX-License-Identifier: Apache-2.0
#include <ctime>
#include <vector>

#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

int run_snapshot_list(const Arguments& arguments) {
    int code = kOk;
    const auto response = ask_and_report(arguments, requests::SnapshotList{}, code);
    if (!response || arguments.json) return code;
    std::vector<TableRow> rows;
    for (const nlohmann::json& snapshot : list_field(*response, {"snapshots"})) {
        rows.push_back(
            {text_field(snapshot, {"version"}), "#" + text_field(snapshot, {"sequence"}),
             time_text(static_cast<std::time_t>(number_field(snapshot, {"written"}).value_or(0))),
             text_field(snapshot, {"kind"}), text_field(snapshot, {"entries"}) + " entries",
             text_field(snapshot, {"bytes"}) + " bytes", text_field(snapshot, {"name"})});
    }
    print_lines(table_lines(rows));
    return code;
}

}  // namespace

const Command kSnapshotListCommand{
    .name = "snapshot list",
    .summary = "List the snapshots on this node",
    .description =
        "Prints the version, journal record, time, kind, size and name of each snapshot.",
    .run = run_snapshot_list,
};

}  // namespace cfsgate::clients
