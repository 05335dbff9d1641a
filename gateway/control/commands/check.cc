// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "store/history/history.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Check&, const std::stop_token&) {
    store::CheckReport report = CFSGATE_TRY(store::check_tree(*CFSGATE_TRY(context.store.read())));
    {
        const MutexLock lock(context.past_mutex);
        const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
        CFSGATE_TRY(store::check_saves(history.source(), report));
    }
    json findings = json::array();
    for (const store::Finding& finding : report.findings) {
        findings.push_back({{"where", finding.where}, {"what", finding.what}});
    }
    return json{{"findings", std::move(findings)},  {"entries", report.entries},
                {"bytes", report.content_bytes},    {"version", report.version},
                {"checksum", report.tree_checksum}, {"scope", "tree"}};
}

}  // namespace cfsgate::gateway::daemon
