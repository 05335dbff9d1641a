// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "replication/cluster_sequencer.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Verify&, const std::stop_token&) {
    if (context.cluster == nullptr) {
        return fail(Errno::NotSupported, "this node is not in a cluster");
    }
    CFSGATE_TRY(context.cluster->verify());
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
