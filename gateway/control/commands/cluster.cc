// SPDX-License-Identifier: Apache-2.0
// The requests about quorum, verification and the data that nodes publish.
#include <ctime>

#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/membership/forced_quorum.h"
#include "replication/cluster_sequencer.h"
#include "replication/values/values.h"
#include "store/base/display.h"
#include "store/base/json.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// A call that was killed may have come first within the same second, and be still at work.
Status done_or_there(const Status& done) {
    return !done && done.error().code == Errno::Exists ? Status() : done;
}

/// Without its NUL, which programs send along.
std::string text_of_value(std::string bytes) {
    if (!bytes.empty() && bytes.back() == '\0') bytes.pop_back();
    return bytes;
}

}  // namespace

Result<responses::QuorumForced> respond(ControlContext& context,
                                        const requests::ForceQuorum& request,
                                        const std::stop_token&) {
    ForcedQuorum* const quorum = context.forced_quorum;
    if (quorum == nullptr) return fail(Errno::NotSupported, "this node is not in a cluster");
    if (request.minutes == 0) {
        CFSGATE_TRY(quorum->end());
        return responses::QuorumForced();
    }
    const std::string snapshot = "before-force-quorum-" + time_name(std::time(nullptr));
    CFSGATE_TRY(done_or_there(context.store.past().create_snapshot(snapshot)));
    CFSGATE_TRY(done_or_there(quorum->begin(std::chrono::minutes(request.minutes), snapshot)));
    return responses::QuorumForced{snapshot};
}

Status respond(ControlContext& context, const requests::Verify&, const std::stop_token&) {
    if (context.cluster == nullptr) {
        return fail(Errno::NotSupported, "this node is not in a cluster");
    }
    return context.cluster->verify();
}

Result<responses::Values> respond(ControlContext& context, const requests::Values& request,
                                  const std::stop_token&) {
    const std::string node = request.node.value_or("");
    const std::string key = request.key.value_or("");
    responses::Values found;
    for (const auto& [name, table] : context.values.tables()) {
        if (!node.empty() && name != node) continue;
        for (const auto& [one, value] : table) {
            if (!key.empty() && one != key) continue;
            found.values.push_back({name, one, value.version, text_of_value(value.bytes)});
        }
    }
    if (!key.empty() && found.values.empty()) {
        return fail(Errno::NotFound, key + ": not set" + (node.empty() ? "" : " on " + node));
    }
    return found;
}

/// The texts as programs have reported them: what the log escapes is undone by reading it as JSON.
Result<responses::ClusterLog> respond(ControlContext& context, const requests::ClusterLog& request,
                                      const std::stop_token&) {
    if (request.count > requests::ClusterLog::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::ClusterLog::kCountMax));
    }
    const std::string text = replication::to_json(context.values.log().newest(
        static_cast<std::size_t>(request.count), request.user.value_or("")));
    const auto log = parse_json(text);
    if (log.is_discarded())
        return fail(Errno::InputOutput, "cannot read the cluster log: invalid JSON");
    return responses::decode<responses::ClusterLog>({{"entries", log["data"]}});
}

}  // namespace cfsgate::gateway::daemon
