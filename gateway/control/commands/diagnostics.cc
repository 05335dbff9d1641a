// SPDX-License-Identifier: Apache-2.0
// The requests that inspect this node, other than `status`.
#include "gateway/control/command.h"
#include "gateway/control/metrics_text.h"
#include "gateway/nfs/service.h"
#include "gateway/queries/queries.h"
#include "store/base/clock.h"
#include "store/history/history.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

const char* kind_name(nfs::ClientStatus::Kind kind) {
    switch (kind) {
        case nfs::ClientStatus::Kind::Everybody: return "any";
        case nfs::ClientStatus::Kind::User: return "user";
        case nfs::ClientStatus::Kind::Remote: return "remote";
    }
    return "";
}

}  // namespace

Result<responses::Checked> respond(ControlContext& context, const requests::Check&,
                                   const std::stop_token&) {
    store::CheckReport report = CFSGATE_TRY(store::check_tree(*CFSGATE_TRY(context.store.read())));
    {
        const MutexLock lock(context.past_mutex);
        const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
        CFSGATE_TRY(store::check_saves(history.source(), report));
    }
    return queries::describe_check(report, "tree");
}

Result<responses::Metrics> respond(ControlContext& context, const requests::Metrics&,
                                   const std::stop_token&) {
    return responses::Metrics{metrics_text(CFSGATE_TRY(full_status(context, false)))};
}

Result<responses::NfsClients> respond(ControlContext& context, const requests::NfsClients&,
                                      const std::stop_token&) {
    const std::int64_t now = system_wall_clock()();
    responses::NfsClients listed;
    for (const nfs::ClientStatus& client : CFSGATE_TRY(context.nfs->clients())) {
        const bool remote = client.kind == nfs::ClientStatus::Kind::Remote;
        listed.clients.push_back({client.address.ip.to_string(), client.address.port,
                                  remote ? std::nullopt : std::optional(client.owner),
                                  kind_name(client.kind), now - client.connected_seconds,
                                  client.requests, client.errors, client.last_error,
                                  client.bytes_in, client.bytes_out});
    }
    return listed;
}

}  // namespace cfsgate::gateway::daemon
