// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/fork_notices.h"

#include <chrono>
#include <sstream>
#include <utility>

#include "store/model/corosync_conf.h"

namespace cfsgate::gateway::daemon {
namespace {

/// One line for each fork: its ID, time, winner and number of paths.
constexpr const char* kOpenForksKey = "cfsgate.forks";
/// The IDs of the forks that were last merged or discarded on this node.
constexpr const char* kClosedForksKey = "cfsgate.forks-closed";
constexpr const char* kStaysOutKey = "cfsgate.stays-out";
constexpr std::size_t kClosedForksMax = 16;
constexpr std::size_t kAnnouncedBytesMax = 4096;
constexpr std::chrono::seconds kForkPause{1};
/// While this node has quorum and no fork.
constexpr std::chrono::seconds kForkIdle{5};

}  // namespace

ForkNotices::ForkNotices(std::string directory, replication::Values& values,
                         const replication::ClusterSequencer& cluster,
                         std::function<Status()> revert_conf, Logger log)
    : directory_(std::move(directory)),
      values_(values),
      cluster_(cluster),
      revert_conf_(std::move(revert_conf)),
      log_(std::move(log)) {
    values_.withdraw(kStaysOutKey);
    values_.withdraw(kOpenForksKey);
    worker_.repeat("forks", "announcing forks", directory_, {}, [this] {
        const Status announced = announce();
        if (!std::exchange(has_failed_, !announced) && !announced)
            log_->warn("cannot announce unmerged changes: {}", announced.error().detail);
        const bool is_idle = cluster_.shows_quorum() && !values_.get("", kOpenForksKey);
        return DirectoryWorker::Next{kForkPause, is_idle ? kForkIdle : kForkPause};
    });
}

bool ForkNotices::stays_out(const std::string& name) const {
    return values_.get(name, kStaysOutKey).has_value();
}

Status ForkNotices::announce() {
    const MutexLock lock(mutex_);
    const replication::ClusterStatus status = cluster_.cluster_status();
    if (const bool is_out = status.is_foreign || status.cannot_sync; is_out != stays_out(""))
        CFSGATE_TRY(values_.set(kStaysOutKey, is_out ? "1" : ""));
    std::string text;
    for (const replication::Fork& fork : CFSGATE_TRY(replication::list_forks(directory_))) {
        bool is_closed = false;
        for (const auto& table : values_.versions()) {
            is_closed =
                is_closed || values_.get(table.first, kClosedForksKey).value_or("").find(fork.id) !=
                                 std::string::npos;
        }
        if (is_closed) {
            CFSGATE_TRY(abandon(fork.paths));
            CFSGATE_TRY(replication::remove_fork(directory_, fork.id));
        } else if (text.size() < kAnnouncedBytesMax) {
            text += fork.id + " " + std::to_string(fork.time) + " " +
                    std::to_string(fork.winner.value()) + " " + std::to_string(fork.paths.size()) +
                    "\n";
        }
    }
    if (text == values_.get("", kOpenForksKey).value_or("")) return {};
    return values_.set(kOpenForksKey, text);
}

Status ForkNotices::abandon(const replication::ChangedPaths& changes) const {
    return changes.contains(std::string(kCorosyncConfFile)) ? revert_conf_() : Status();
}

Status ForkNotices::close(const std::string& id) {
    {
        const MutexLock lock(mutex_);
        CFSGATE_TRY(replication::remove_fork(directory_, id));
        closed_.push_back(id);
        if (closed_.size() > kClosedForksMax) closed_.pop_front();
        std::string text;
        for (const std::string& closed : closed_) text += closed + "\n";
        CFSGATE_TRY(values_.set(kClosedForksKey, text));
    }
    return announce();
}

Result<std::vector<responses::Fork>> ForkNotices::list(const responses::Cluster& cluster) const {
    std::vector<responses::Fork> forks;
    for (const replication::Fork& fork : CFSGATE_TRY(replication::list_forks(directory_))) {
        forks.push_back(
            {fork.id, cluster.node_id, fork.time, fork.winner.value(), fork.paths.size()});
    }
    for (const responses::Node& node : cluster.nodes) {
        if (node.id == cluster.node_id) continue;
        const auto announced = announced_by(node.id, node.name);
        forks.insert(forks.end(), announced.begin(), announced.end());
    }
    return forks;
}

std::vector<responses::Fork> ForkNotices::announced_by(std::uint32_t node,
                                                       const std::string& name) const {
    std::vector<responses::Fork> forks;
    std::istringstream lines(values_.get(name, kOpenForksKey).value_or(""));
    responses::Fork fork;
    fork.node = node;
    while (lines >> fork.id >> fork.at >> fork.winner >> fork.paths) forks.push_back(fork);
    return forks;
}

}  // namespace cfsgate::gateway::daemon
