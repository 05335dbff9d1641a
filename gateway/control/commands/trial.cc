// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial.h"

#include "gateway/api/responses.h"
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"

namespace cfsgate::gateway::daemon {

Result<responses::Trial> respond(ControlContext& context, const requests::Try& request,
                                 const std::stop_token&) {
    std::vector<std::string> paths;
    paths.reserve(request.paths.size());
    for (const std::string& path : request.paths) paths.push_back(context.tree.stored_path(path));
    return context.trial->begin(paths, request.seconds);
}

Result<responses::Trial> respond(ControlContext& context, const requests::Confirm& request,
                                 const std::stop_token&) {
    return context.trial->end(Trial::Ending::Confirm, request.node);
}

Result<responses::Trial> respond(ControlContext& context, const requests::Rollback& request,
                                 const std::stop_token&) {
    return context.trial->end(Trial::Ending::RollBack, request.node);
}

}  // namespace cfsgate::gateway::daemon
