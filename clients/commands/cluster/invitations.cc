// SPDX-License-Identifier: Apache-2.0
// The invitations that hold. Those whose time is over are removed by the way.
#include <ctime>

#include "clients/cluster/node/invitation_files.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

Result<int> run_cluster_invitations(const Arguments& arguments, Environment& environment) {
    const TreeFiles tree = environment.local().tree();
    const Moment now = std::time(nullptr);
    // Without quorum they stay, and can be read all the same.
    [[maybe_unused]] const Status removed = remove_old_invitations(tree, now);
    const auto records = CFSGATE_TRY(list_invitations(tree, now));
    nlohmann::json list = nlohmann::json::array();
    std::vector<TableRow> rows{{"NODE", "EXPIRES", "CREATED ON"}};
    for (const InvitationRecord& record : records) {
        list.push_back(
            {{"node", record.node}, {"until", record.until}, {"made_on", record.made_on}});
        rows.push_back({record.node, time_text(record.until), record.made_on});
    }
    return report_success(arguments, {{"ok", true}, {"invitations", std::move(list)}},
                          table_lines(std::move(rows)));
}

}  // namespace

const DeclaredCommand kClusterInvitationsCommand({
    .name = "cluster invitations",
    .summary = "List the valid join tokens",
    .run = on_this_host<run_cluster_invitations>,
    .listed = {Section::Membership, 5},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
