// SPDX-License-Identifier: Apache-2.0
// The state of corosync's links, for `status`. A question to corosync may take for ever, so a thread of
// its own asks, and others get the last answer.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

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

    /// None while corosync does not answer.
    std::optional<std::vector<replication::LinkState>> links() const CFSGATE_EXCLUDES(mutex_);
    replication::RingCounters ring() const CFSGATE_EXCLUDES(mutex_);

    /// The age of the query that corosync has yet to answer; zero if there is none. A corosync that
    /// hangs sends no notification, so nothing else reveals it on this node.
    std::chrono::milliseconds unanswered_for() const CFSGATE_EXCLUDES(mutex_);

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
