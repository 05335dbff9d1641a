// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/health_exchange.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

#include "store/base/json.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kHealthKey = "cfsgate.health";
constexpr std::chrono::seconds kHealthPause{2};
/// While this node has no finding.
constexpr std::chrono::seconds kHealthIdle{10};
/// With this limit, one finding of every ID fits into a value.
constexpr std::size_t kShortSummaryBytes = 200;

std::string health_text(const responses::NodeHealth& health) {
    return responses::encode(health).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

/// One short finding for each ID, which refers to its node for the rest.
std::vector<responses::Finding> summarized(const std::vector<responses::Finding>& findings) {
    std::vector<responses::Finding> result;
    for (const responses::Finding& finding : findings) {
        const auto known = std::ranges::find(result, finding.id, &responses::Finding::id);
        if (known != result.end()) {
            if (finding.is_problem()) known->severity = finding.severity;
            continue;
        }
        responses::Finding& first = result.emplace_back(finding);
        if (first.summary.size() > kShortSummaryBytes) {
            first.summary.resize(kShortSummaryBytes);
            first.summary += "...";
        }
        const auto more = std::ranges::count(findings, finding.id, &responses::Finding::id) - 1;
        if (more > 0) first.summary += " (and " + std::to_string(more) + " more)";
        first.remedy = "Run cfsgate status on " + finding.node + " for the details and the remedy";
        first.commands = {"cfsgate status"};
    }
    return result;
}

std::string health_value(responses::NodeHealth health) {
    std::string text = health_text(health);
    if (text.size() <= replication::kValueBytesMax) return text;
    health.findings = summarized(health.findings);
    return health_text(health);
}

}  // namespace

HealthPublisher::HealthPublisher(replication::Values& values, Source source,
                                 const std::string& records, Logger log)
    : values_(values), source_(std::move(source)), log_(std::move(log)) {
    worker_.repeat("health", "publishing findings", records, {}, [this] {
        const Status published = publish();
        if (!std::exchange(has_failed_, !published) && !published)
            log_->warn("cannot publish findings: {}", published.error().detail);
        return DirectoryWorker::Next{kHealthPause, last_ids_.empty() ? kHealthIdle : kHealthPause};
    });
}

Status HealthPublisher::publish() {
    const responses::Status status = CFSGATE_TRY(source_());
    responses::NodeHealth health{status.version, {}};
    health.sends_mail = std::ranges::count(status.mail_senders, status.node) > 0;
    const std::set<std::string> earlier = std::exchange(last_ids_, {});
    for (const responses::Finding& finding : status.findings) {
        // Every node reads trials from the tree, and has quorum when the nodes that it sees do.
        if (finding.reporter != status.node || finding.node != status.node ||
            finding.id == "trial-pending" || finding.id == "no-quorum") {
            continue;
        }
        last_ids_.insert(finding.id);
        // A brief state sync would otherwise be shown after it has ended.
        if (earlier.contains(finding.id)) health.findings.push_back(finding);
    }
    const std::string value = health_value(std::move(health));
    if (value == values_.get("", kHealthKey, replication::Values::Orphans::Skip).value_or(""))
        return {};
    return values_.set(kHealthKey, value);
}

void add_published_health(const replication::Values& values, responses::Status& status) {
    if (!status.cluster) return;
    for (responses::Node& node : status.cluster->nodes) {
        if (node.id == status.cluster->node_id) node.version = status.version;
        if (node.id == status.cluster->node_id || !node.online) continue;
        // A node that has gone back to pmxcfs or an earlier release leaves its last value behind.
        const auto value = values.get(node.name, kHealthKey, replication::Values::Orphans::Skip);
        if (!value || std::ranges::count(status.cluster->configuration.plain_members, node.id) > 0)
            continue;
        responses::NodeHealth health = responses::decode<responses::NodeHealth>(parse_json(*value));
        if (!health.version.empty()) node.version = health.version;
        if (health.sends_mail) status.mail_senders.push_back(node.name);
        for (responses::Finding& finding : health.findings) {
            finding.reporter = finding.node = node.name;
            status.findings.push_back(std::move(finding));
        }
    }
}

}  // namespace cfsgate::gateway::daemon
