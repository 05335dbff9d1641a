// SPDX-License-Identifier: Apache-2.0
// The addresses among which --link0 to --link7 choose.
#include "clients/commands/command_table.h"
#include "clients/host/host_names.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/exit_code.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// An address that other hosts reach: not the loopback's, and none that holds on one cable alone.
bool fits_link(const std::string& address) {
    return !is_loopback(address) && !address.starts_with("fe80:") &&
           !address.starts_with("169.254.");
}

int run_cluster_networks(const Arguments& arguments) {
    std::vector<TableRow> rows{{"INTERFACE", "ADDRESS"}};
    json networks = json::array();
    for (const InterfaceAddress& one : addresses_by_interface()) {
        if (!fits_link(one.address)) continue;
        rows.push_back({one.interface, one.address});
        networks.push_back({{"interface", one.interface}, {"address", one.address}});
    }
    return report_success(arguments, {{"ok", true}, {"networks", std::move(networks)}},
                          table_lines(std::move(rows)));
}

}  // namespace

const DeclaredCommand kClusterNetworksCommand({
    .name = "cluster networks",
    .summary = "List this host's addresses usable for links",
    .run = run_cluster_networks,
    .listed = {Section::Networks, 1},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
