// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"
#include "gateway/api/responses.h"
#include "store/files/notices.h"

namespace cfsgate::clients {
namespace {

Result<int> run_acknowledge(const Arguments& arguments) {
    const std::string& directory = arguments.state;
    std::vector<std::string> ids = arguments.operands;
    const auto notices = CFSGATE_TRY(store::list_notices(directory));
    if (ids.empty()) {
        for (const store::Notice& notice : notices) ids.push_back(notice.id);
    }
    for (const std::string& id : ids) CFSGATE_TRY(store::acknowledge_notice(directory, id));

    return report_success(
        arguments, {{"ok", true}, {"acknowledged", ids}},
        {ids.empty() ? "no notices to acknowledge" : "acknowledged " + joined(ids)});
}

}  // namespace

const DeclaredCommand kAcknowledgeCommand({
    .name = "acknowledge",
    .operands = "[ID]",
    .summary = "Clear notices that you have reviewed",
    .description =
        "Clears the notice ID, or all notices of this node, from 'cfsgate status'. The data is not "
        "deleted. Works whether or not the daemon is running.",
    .examples = {"cfsgate acknowledge"},
    .run = run_acknowledge,
    .listed = {Section::Backup, 11},
    .use = {Reach::Store, InShadow::Allowed},
});

}  // namespace cfsgate::clients
