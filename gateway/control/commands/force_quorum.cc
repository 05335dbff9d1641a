// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/membership/forced_quorum.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

/// A call that was killed may have come first within the same second, and be still at work.
Status done_or_there(const Status& done) {
    return !done && done.error().code == Errno::Exists ? Status() : done;
}

}  // namespace

Result<json> respond(ControlContext& context, const requests::ForceQuorum& request,
                     const std::stop_token&) {
    ForcedQuorum* const quorum = context.forced_quorum;
    if (quorum == nullptr) return fail(Errno::NotSupported, "this node is not in a cluster");
    if (request.minutes == 0) {
        CFSGATE_TRY(quorum->end());
        return json::object();
    }
    const std::string snapshot = "before-force-quorum-" + time_suffix();
    CFSGATE_TRY(done_or_there(context.store.past().create_snapshot(snapshot)));
    CFSGATE_TRY(done_or_there(quorum->begin(std::chrono::minutes(request.minutes), snapshot)));
    return json{{"snapshot", snapshot}};
}

}  // namespace cfsgate::gateway::daemon
