// SPDX-License-Identifier: Apache-2.0
// Whether corosync reaches the other nodes, by each of its links.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "replication/cluster_states.h"
#include "replication/corosync/node_list.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// Keeps its connections, because a new one costs more than many readings. Threads: one at a time.
class LinkStates {
public:
    ~LinkStates();

    /// Asks corosync. Only the transport knet tells; with another one there are none. Errors: as NodeList.
    /// Waits for corosync's answer, which is as long as it takes where corosync is stopped by a signal.
    Result<std::vector<LinkState>> read();

    /// As of the last read().
    const RingCounters& ring() const { return ring_; }

private:
    Status connect();

    std::unique_ptr<NodeList> nodes_;
    std::optional<std::uint64_t> map_;  ///< libcmap's handle of the statistics
    /// Empty after a change of the configuration. Kept otherwise, since each key is one question to the
    /// thread that also carries the group's messages.
    std::optional<std::vector<LinkState>> links_;
    RingCounters ring_;
};

}  // namespace cfsgate::replication
