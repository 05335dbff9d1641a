// SPDX-License-Identifier: Apache-2.0
// How a node takes part in its cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "replication/values/values.h"
#include "store/base/clock.h"

namespace cfsgate::replication {

/// When a change of this node is answered that has to be durable.
enum class Ack : std::uint8_t {
    Delivery,  ///< it has its place in the order, and is applied and durable here
    Rotation,  ///< and a message that was sent after that has come back (rotation_gate.h)
    Majority,  ///< a configuration change: a majority has flushed it (majority_gate.h)
    Auto,      ///< as Majority where that is possible, else as Delivery
};

struct ClusterOptions {
    Values* values = nullptr;  ///< borrowed; what the group of values carries
    Ack ack = Ack::Delivery;
    /// A change that could not be sent in this time is given up.
    std::chrono::milliseconds deadline{30000};
    /// So long a change waits while this node is out of the group and about to join again.
    std::chrono::milliseconds await_return{5000};
    std::chrono::seconds verify_every{3600};
    std::size_t in_flight_max = 512;  ///< own changes sent and not delivered
    std::size_t held_max = 16384;     ///< own changes that wait; more are refused: Busy
    /// Ordered changes that wait to be applied. Above that this node leaves the group, and catches up by a
    /// state sync.
    std::size_t apply_bytes_max = 256UL << 20;
    std::string run_directory;   ///< for what outlasts only a restart; empty: nothing does
    bool is_cold_start = false;  ///< this process has not taken over from a running daemon
    /// Asked by stop(). True: the lineage stays open, and the next start finds it as after a crash.
    std::function<bool()> is_handing_over = [] { return false; };
    WallClock clock = system_wall_clock();
};

}  // namespace cfsgate::replication
