// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Put& request,
                     const std::stop_token& stop) {
    std::string content = CFSGATE_TRY(decode_base64(request.data));
    CFSGATE_TRY(context.tree.put(request.path, std::move(content), stop));
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
