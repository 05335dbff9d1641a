// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/membership/fork_notices.h"
#include "replication/lineage/fork_file.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::SnapshotDelete& request,
                     const std::stop_token&) {
    CFSGATE_TRY(context.store.past().delete_snapshot(request.name));
    for (const replication::Fork& fork :
         CFSGATE_TRY(replication::list_forks(context.state_directory))) {
        if (fork.snapshot() != request.name) continue;
        if (context.forks != nullptr) CFSGATE_TRY(context.forks->abandon(fork.paths));
        CFSGATE_TRY(replication::remove_fork(context.state_directory, fork.id));
    }
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
