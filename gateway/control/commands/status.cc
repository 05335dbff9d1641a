// SPDX-License-Identifier: Apache-2.0
#include <ctime>

#include "gateway/changes/trial.h"
#include "gateway/control/command.h"
#include "gateway/control/responses.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

responses::History history_status(const store::HistoryReach& reach) {
    const std::int64_t wanted = std::time(nullptr) - std::int64_t{reach.configured_seconds};
    return {.oldest = reach.oldest,
            .configured_seconds = reach.configured_seconds,
            .is_short = !reach.is_complete && reach.oldest.value_or(0) > wanted,
            .condensed_bytes = reach.condensed_bytes,
            .failure = reach.failure};
}

Result<json> answer_status(ControlContext& context, const requests::Status& request,
                           const std::stop_token&) {
    json status = CFSGATE_TRY(context.status(request.checksum));
    std::optional<responses::Restore> restore;
    if (const ChangeProgress& progress = context.progress; progress.ever || progress.running) {
        restore = {.running = progress.running, .done = progress.done, .total = progress.total};
    }
    status[responses::Status::kRestore] = responses::encode(restore);
    status[responses::Status::kHistory] =
        responses::encode(history_status(context.store.past().reach()));
    if (const auto trial = context.trial->status())
        status[responses::Status::kTrial] = responses::encode(*trial);
    // The status must be available while the tree is not.
    for (const responses::Trial& trial :
         context.trial->others().value_or(std::vector<responses::Trial>()))
        status[responses::Status::kOtherTrials].push_back(responses::encode(trial));
    return status;
}

}  // namespace

extern const ControlCommand kStatus = serve(answer_status);

}  // namespace cfsgate::gateway::daemon
