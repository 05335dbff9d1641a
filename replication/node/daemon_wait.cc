// SPDX-License-Identifier: Apache-2.0
#include "replication/node/daemon_wait.h"

#include <algorithm>
#include <string>

namespace cfsgate::replication {
namespace {

constexpr std::chrono::seconds kPromptRestart{5};
/// How long a wait that is over prevents a new one: as long as the HA watchdog runs.
constexpr std::chrono::seconds kRespite{60};

std::string listed_ids(const std::vector<NodeId>& nodes) {
    std::string text;
    for (const NodeId node : nodes)
        text += (text.empty() ? "" : ", ") + std::to_string(node.value());
    return text;
}

}  // namespace

bool DaemonWait::has_enough(const std::vector<NodeId>& members) const {
    if (needed_ == Needed::Nobody || has_serving_member_) return true;
    if (needed_ == Needed::Majority && quorum_.is_majority(members)) return true;
    return quorum_.without_daemon(members).empty();
}

bool DaemonWait::must_wait(const std::vector<NodeId>& members, SteadyTime now) {
    awaited_.clear();
    if (has_enough(members)) return false;
    std::vector<NodeId> missing = quorum_.without_daemon(members);
    const auto is_late = [this](NodeId node) { return std::ranges::count(late_, node) > 0; };
    if (now < late_since_ + kRespite && std::ranges::all_of(missing, is_late)) {
        log_->warn(
            "serving without other daemons: node IDs {} are still missing since the last wait",
            listed_ids(missing));
        needed_ = Needed::Nobody;
        return false;
    }
    if (!deadline_ || now >= *deadline_ + kRespite) {
        deadline_ = now + kWaitForDaemons;
        log_->info("waiting for other daemons: up to {} s for node IDs {}", kWaitForDaemons.count(),
                   listed_ids(missing));
    }
    if (now < *deadline_) {
        awaited_ = std::move(missing);
        return true;
    }
    log_->warn("serving without other daemons: node IDs {} have not joined within {} s",
               listed_ids(missing), kWaitForDaemons.count());
    late_ = std::move(missing);
    late_since_ = now;
    needed_ = Needed::Nobody;
    return false;
}

void DaemonWait::on_view(const std::vector<NodeId>& members) {
    std::erase_if(late_, [&](NodeId node) { return std::ranges::count(members, node) > 0; });
    has_serving_member_ = false;
    awaited_.clear();
}

void DaemonWait::on_quorum_shown() {
    needed_ = Needed::Nobody;
    deadline_.reset();
    awaited_.clear();
}

void DaemonWait::on_shown_quorum_lost() { rearm(Needed::Majority); }

void DaemonWait::on_corosync_lost() { rearm(Needed::All); }

std::optional<KeptWait> DaemonWait::to_keep(SteadyTime now) const {
    if (!deadline_ || now > *deadline_ + kPromptRestart) return {};
    return KeptWait{*deadline_, now};
}

void DaemonWait::restore(const KeptWait& kept, SteadyTime now) {
    if (kept.at > now || now - kept.at > kPromptRestart) return;
    deadline_ = std::min(kept.deadline, now + kWaitForDaemons);
}

void DaemonWait::rearm(Needed needed) {
    needed_ = std::max(needed_, needed);
    on_view({});
}

}  // namespace cfsgate::replication
