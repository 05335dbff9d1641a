// SPDX-License-Identifier: Apache-2.0
// The state of corosync's links, for `status`. A question to corosync may take for ever, so a thread of
// its own asks, and others get the last answer.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "gateway/api/responses_cluster.h"
#include "replication/corosync/link_states.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

/// Threads: any.
class LinkWatch {
public:
    static constexpr std::chrono::seconds kInterval{5};
    static constexpr std::chrono::seconds kAgeMax{30};

    LinkWatch();

    /// Sets the links and the ring's counters, unless corosync does not answer, and the age of the
    /// query that it has yet to answer. A corosync that hangs sends no notification, so nothing else
    /// reveals it on this node.
    void report(responses::Cluster& cluster) const CFSGATE_EXCLUDES(mutex_);

private:
    void ask() CFSGATE_EXCLUDES(mutex_);

    replication::LinkStates states_;  // of the thread "links"
    mutable Mutex mutex_;
    std::vector<replication::LinkState> links_ CFSGATE_GUARDED_BY(mutex_);
    replication::RingCounters ring_ CFSGATE_GUARDED_BY(mutex_);
    std::optional<std::chrono::steady_clock::time_point> answered_ CFSGATE_GUARDED_BY(mutex_);
    std::optional<std::chrono::steady_clock::time_point> asked_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
