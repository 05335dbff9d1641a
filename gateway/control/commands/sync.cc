// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/file_system/await.h"
#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

/// Everything that any node was told is done before this call is seen here after it.
Result<json> respond(ControlContext& context, const requests::Sync&, const std::stop_token& stop) {
    CFSGATE_TRY(await<void>([&](auto done) { context.files.catch_up(std::move(done)); },
                            context.deadline, stop));
    return json::object();
}

}  // namespace cfsgate::gateway::daemon
