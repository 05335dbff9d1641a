// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/control/responses.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

Result<json> answer_status(ControlContext& context, const requests::Status& request,
                           const std::stop_token&) {
    json status = CFSGATE_TRY(context.status(request.checksum));
    std::optional<responses::Restore> restore;
    if (const RestoreProgress& progress = context.restore; progress.ever) {
        restore = {.running = progress.running, .done = progress.done, .total = progress.total};
    }
    status[responses::Status::kRestore] = responses::encode(restore);
    return status;
}

}  // namespace

extern const ControlCommand kStatus = serve(answer_status);

}  // namespace cfsgate::gateway::daemon
