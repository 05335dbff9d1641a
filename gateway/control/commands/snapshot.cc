// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Snapshot&, const std::stop_token&) {
    CFSGATE_TRY(context.store.past().write_snapshot());
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
