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

void LinkWatch::report(responses::Cluster& cluster) const {
    const MutexLock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    const auto waited_ms = (now - asked_.value_or(now)) / std::chrono::milliseconds(1);
    cluster.corosync_wait_ms = static_cast<std::uint64_t>(waited_ms);
    if (!answered_ || now - *answered_ > kAgeMax) return;
    cluster.links = links_;
    cluster.ring = ring_;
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
