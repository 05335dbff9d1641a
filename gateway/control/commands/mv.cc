// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Mv& request,
                     const std::stop_token& stop) {
    CFSGATE_TRY(context.tree.rename(request.path, request.target, stop));
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
