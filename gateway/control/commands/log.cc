// SPDX-License-Identifier: Apache-2.0
#include <utility>
#include <vector>

#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/control/records.h"
#include "gateway/file_system/by_path.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;
using store::HistoryRecord;

}  // namespace

Result<json> respond(ControlContext& context, const requests::Log& request,
                     const std::stop_token&) {
    if (request.count > requests::Log::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 0 to " +
                                        std::to_string(requests::Log::kCountMax));
    }
    store::HistoryQuery query;
    if (request.path) query.path = context.tree.stored_path(*request.path);
    query.since = request.since;
    query.until = request.until;
    query.oldest_first = request.oldest_first;
    if (request.from) query.from = Sequence(*request.from);
    query.most = request.count;
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    responses::Log log;
    std::vector<store::HistoryGap> found_gaps;
    for (const HistoryRecord& record : CFSGATE_TRY(history.find(query, &found_gaps))) {
        log.records.push_back(describe_change(context, record));
    }
    for (const store::HistoryGap& gap : found_gaps) {
        log.gaps.push_back({gap.first.value(), gap.last.value()});
    }
    return responses::encode(log);
}

}  // namespace cfsgate::gateway::daemon
