// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "replication/values/values.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

/// The texts as programs have reported them: what the log escapes is undone by reading it as JSON.
Result<json> respond(ControlContext& context, const requests::ClusterLog& request,
                     const std::stop_token&) {
    if (request.count > requests::ClusterLog::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::ClusterLog::kCountMax));
    }
    const std::string text = replication::to_json(context.values.log().newest(
        static_cast<std::size_t>(request.count), request.user.value_or("")));
    const json log = json::parse(text, nullptr, false);
    if (log.is_discarded())
        return fail(Errno::InputOutput, "cannot read the cluster log: invalid JSON");
    return json{{"entries", log["data"]}};
}

}  // namespace cfsgate::gateway::daemon
