// SPDX-License-Identifier: Apache-2.0
// The requests that inspect this node, other than `status`.
#include "gateway/control/command.h"
#include "gateway/control/metrics_text.h"
#include "gateway/nfs/service.h"
#include "gateway/queries/queries.h"
#include "store/history/history.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

Result<responses::Checked> respond(ControlContext& context, const requests::Check&,
                                   const std::stop_token&) {
    store::CheckReport report = CFSGATE_TRY(store::check_tree(*CFSGATE_TRY(context.store.read())));
    {
        const MutexLock lock(context.past_mutex);
        const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
        CFSGATE_TRY(store::check_saves(history.source(), report));
        store::note_early_journal_end(history.source(), context.store.journal_status().synced,
                                      report);
    }
    return queries::describe_check(report, "tree");
}

Result<responses::Metrics> respond(ControlContext& context, const requests::Metrics&,
                                   const std::stop_token&) {
    return responses::Metrics{metrics_text(CFSGATE_TRY(full_status(context, false)))};
}

Result<responses::NfsClients> respond(ControlContext& context, const requests::NfsClients&,
                                      const std::stop_token&) {
    auto clients = CFSGATE_TRY(context.nfs->clients());
    return responses::NfsClients{std::move(clients)};
}

}  // namespace cfsgate::gateway::daemon
