// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::SnapshotCreate& request,
                     const std::stop_token&) {
    const std::string name = request.name.value_or("at-" + time_suffix());
    CFSGATE_TRY(context.store.past().create_snapshot(name));
    return json{{"name", name}};
}

}  // namespace cfsgate::gateway::daemon
