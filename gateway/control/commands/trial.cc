// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial.h"

#include "gateway/control/command.h"
#include "gateway/control/responses.h"
#include "gateway/file_system/by_path.h"

namespace cfsgate::gateway::daemon {
namespace {

Result<nlohmann::json> answer_try(ControlContext& context, const requests::Try& request,
                                  const std::stop_token&) {
    std::vector<std::string> paths;
    paths.reserve(request.paths.size());
    for (const std::string& path : request.paths) paths.push_back(context.tree.stored_path(path));
    return responses::encode(CFSGATE_TRY(context.trial->begin(paths, request.seconds)));
}

Result<nlohmann::json> answer_confirm(ControlContext& context, const requests::Confirm& request,
                                      const std::stop_token&) {
    return responses::encode(CFSGATE_TRY(context.trial->end(Trial::Ending::Confirm, request.node)));
}

Result<nlohmann::json> answer_rollback(ControlContext& context, const requests::Rollback& request,
                                       const std::stop_token&) {
    return responses::encode(
        CFSGATE_TRY(context.trial->end(Trial::Ending::RollBack, request.node)));
}

}  // namespace

extern const ControlCommand kTry = serve(answer_try);
extern const ControlCommand kConfirm = serve(answer_confirm);
extern const ControlCommand kRollback = serve(answer_rollback);

}  // namespace cfsgate::gateway::daemon
