// SPDX-License-Identifier: Apache-2.0
// Whether corosync reaches the other nodes, by each of its links.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replication/cluster_states.h"
#include "store/base/result.h"

namespace cfsgate::replication {

/// Threads: one at a time.
class LinkStates {
public:
    /// New links show after this many readings, or as soon as config_version changes.
    static constexpr int kReadingsOfOneList = 12;

    /// Asks corosync. Only the transport knet tells; with another one there are none. Errors: as NodeList.
    /// Waits for corosync's answer, which is as long as it takes where corosync is stopped by a signal.
    Result<std::vector<LinkState>> read();

    /// As of the last read().
    const RingCounters& ring() const { return ring_; }

private:
    struct Key {
        std::string name;  ///< in corosync's map, without the last component
        std::uint32_t node = 0;
        unsigned link = 0;
    };
    static Result<std::vector<Key>> list_keys(std::uint64_t map);

    /// Kept, since each key is one question to the thread that also carries the group's messages, and there are
    /// some forty for each link.
    std::vector<Key> keys_;
    int readings_left_ = 0;
    std::uint64_t config_version_ = 0;
    std::vector<LinkState> previous_;
    RingCounters ring_;
};

}  // namespace cfsgate::replication
