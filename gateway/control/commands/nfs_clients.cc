// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/nfs/service.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

Result<json> answer_nfs_clients(ControlContext& context, const requests::NfsClients&,
                                const std::stop_token&) {
    return context.nfs->clients();
}

}  // namespace

extern const ControlCommand kNfsClients = serve(answer_nfs_clients);

}  // namespace cfsgate::gateway::daemon
