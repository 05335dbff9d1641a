// SPDX-License-Identifier: Apache-2.0
#include <ctime>

#include "gateway/api/responses.h"
#include "gateway/changes/trial.h"
#include "gateway/control/command.h"
#include "gateway/health/findings.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

responses::History history_status(const store::HistoryReach& reach) {
    const std::int64_t wanted = std::time(nullptr) - std::int64_t{reach.configured_seconds};
    return {.oldest = reach.oldest,
            .configured_seconds = reach.configured_seconds,
            .is_short = !reach.is_complete && reach.oldest.value_or(0) > wanted,
            .condensed_bytes = reach.condensed_bytes,
            .failure = reach.failure};
}

}  // namespace

Result<responses::Status> full_status(const ControlContext& context, bool with_checksum) {
    responses::Status status = CFSGATE_TRY(context.status(with_checksum));
    if (const ChangeProgress& progress = context.progress; progress.ever || progress.running) {
        status.restore = {
            .running = progress.running, .done = progress.done, .total = progress.total};
    }
    status.history = history_status(context.store.past().reach());
    status.trial = context.trial->status();
    // The status must be available while the tree is not.
    status.other_trials = context.trial->others().value_or(std::vector<responses::Trial>());
    health::Findings own = health::find_problems(status);
    for (const health::Finding& recorded : status.findings) {
        if (recorded.reporter == status.node) own.push_back(recorded);
    }
    status.findings = health::with_others(status, std::move(own));
    return status;
}

Result<responses::Status> respond(ControlContext& context, const requests::Status& request,
                                  const std::stop_token&) {
    return full_status(context, request.checksum);
}

}  // namespace cfsgate::gateway::daemon
