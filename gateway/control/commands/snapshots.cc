// SPDX-License-Identifier: Apache-2.0
// The requests that write and delete snapshots.
#include <ctime>

#include "gateway/changes/past_trees.h"
#include "gateway/changes/trial.h"
#include "gateway/control/command.h"
#include "gateway/membership/fork_notices.h"
#include "replication/lineage/fork_file.h"
#include "store/base/display.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

Status respond(ControlContext& context, const requests::Snapshot&, const std::stop_token&) {
    CFSGATE_TRY(context.store.past().write_snapshot());
    return {};
}

Result<responses::CreatedSnapshot> respond(ControlContext& context,
                                           const requests::SnapshotCreate& request,
                                           const std::stop_token&) {
    const std::string name = request.name.value_or("at-" + time_name(std::time(nullptr)));
    CFSGATE_TRY(context.store.past().create_snapshot(name));
    return responses::CreatedSnapshot{name};
}

Status respond(ControlContext& context, const requests::SnapshotDelete& request,
               const std::stop_token&) {
    if (const auto trial = context.trial->status(); trial && trial->snapshot == request.name) {
        return fail(Errno::Busy,
                    "the pending trial needs this snapshot for its rollback; run "
                    "cfsgate confirm or cfsgate try --rollback");
    }
    CFSGATE_TRY(context.store.past().delete_snapshot(request.name));
    for (const replication::Fork& fork :
         CFSGATE_TRY(replication::list_forks(context.state_directory))) {
        if (fork.snapshot() != request.name) continue;
        if (context.forks != nullptr) CFSGATE_TRY(context.forks->abandon(fork.paths));
        CFSGATE_TRY(replication::remove_fork(context.state_directory, fork.id));
    }
    return {};
}

}  // namespace cfsgate::gateway::daemon
