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

void LinkWatch::ask() {
    auto links = states_.read();
    if (!links) return;  // the cluster's own connection says so in the log
    const MutexLock lock(mutex_);
    links_ = std::move(*links);
    answered_ = std::chrono::steady_clock::now();
}

}  // namespace cfsgate::gateway::daemon
