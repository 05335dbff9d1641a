// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/nfs/service.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::NfsClients&, const std::stop_token&) {
    return context.nfs->clients();
}

}  // namespace cfsgate::gateway::daemon
