// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/control/metrics_text.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Metrics&, const std::stop_token&) {
    const std::string text = metrics_text(CFSGATE_TRY(full_status(context, false)));
    return json{{"text", text}};
}

}  // namespace cfsgate::gateway::daemon
