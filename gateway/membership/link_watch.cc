// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/link_watch.h"

#include <utility>

namespace cfsgate::gateway::daemon {

LinkWatch::LinkWatch() {
    worker_.repeat("links", "querying the corosync links", [this] {
        ask();
        return kInterval;
    });
}

std::optional<std::vector<replication::LinkState>> LinkWatch::links() const {
    const MutexLock lock(mutex_);
    if (!answered_ || std::chrono::steady_clock::now() - *answered_ > kAgeMax) return {};
    return links_;
}

replication::RingCounters LinkWatch::ring() const {
    const MutexLock lock(mutex_);
    return ring_;
}

std::chrono::milliseconds LinkWatch::unanswered_for() const {
    const MutexLock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - asked_.value_or(now));
}

void LinkWatch::ask() {
    {
        const MutexLock lock(mutex_);
        asked_ = std::chrono::steady_clock::now();
    }
    auto links = states_.read();
    const MutexLock lock(mutex_);
    asked_.reset();
    if (!links) return;  // the cluster's own connection says so in the log
    links_ = std::move(*links);
    ring_ = states_.ring();
    answered_ = std::chrono::steady_clock::now();
}

}  // namespace cfsgate::gateway::daemon
