// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Get& request,
                     const std::stop_token&) {
    const std::string content = CFSGATE_TRY(context.tree.get(request.path));
    return json{{"data", encode_base64(content)}};
}

}  // namespace cfsgate::gateway::daemon
