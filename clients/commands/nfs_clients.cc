// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/host/https.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

TableRow to_row(const responses::NfsClient& client) {
    return {server_address(client.address, client.port),
            client.owner ? user_text(*client.owner) : "-",
            client.speaks_for,
            time_text(client.since),
            std::to_string(client.requests),
            std::to_string(client.errors),
            std::to_string(client.bytes_in),
            std::to_string(client.bytes_out),
            or_dash(client.last_error)};
}

int run_nfs_clients(const Arguments& arguments) {
    const auto answer = ask(arguments.control, requests::NfsClients{});
    if (!answer.response || arguments.json) return report(arguments, answer);
    std::vector<TableRow> rows{{"CLIENT", "OWNER", "SPEAKS FOR", "SINCE", "REQUESTS", "ERRORS",
                                "BYTES IN", "BYTES OUT", "LAST ERROR"}};
    for (const responses::NfsClient& client : answer.decoded().clients)
        rows.push_back(to_row(client));
    print_lines(table_lines(rows));
    return kOk;
}

}  // namespace

const DeclaredCommand kNfsClientsCommand({
    .name = "nfs clients",
    .summary = "List this node's NFS connections",
    .description = "Prints the address, user, traffic and last error of each connection.",
    .run = run_nfs_clients,
    .listed = {Section::Exports, 10},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
