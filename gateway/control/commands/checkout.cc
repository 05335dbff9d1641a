// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/control/server.h"
#include "gateway/queries/queries.h"
#include "store/rescue/backup.h"

namespace cfsgate::gateway::daemon {

/// An earlier state in the format of a backup, and the inodes in it whose content was purged.
Result<nlohmann::json> respond(ControlContext& context, const requests::Checkout& request,
                               const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    const store::PastState state = CFSGATE_TRY(query_source(context).state_at(request.at));
    nlohmann::json purged = nlohmann::json::array();
    CFSGATE_TRY(state.tree->for_each_header([&](const Inode& inode) {
        if (state.is_purged(inode)) purged.push_back(inode.number.value());
        return Status();
    }));
    store::BackupHeader header;
    const std::string bytes = CFSGATE_TRY(store::encode_backup(header, *state.tree));
    nlohmann::json answer{
        {"position", responses::encode(queries::describe_position(state.point()))},
        {"purged", std::move(purged)}};
    answer[kBody] = nlohmann::json::binary({bytes.begin(), bytes.end()});
    return answer;
}

}  // namespace cfsgate::gateway::daemon
