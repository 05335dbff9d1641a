// SPDX-License-Identifier: Apache-2.0
// Decides when a node that has gained quorum shows it.
//
// Proxmox VE's services wait for quorum at boot, then read files and save them again. If quorum
// appeared before the state sync had ended, they would write stale content for the whole cluster.
// Once shown, quorum stays through later state syncs, because the HA services would otherwise give
// up their locks at every membership change.
//
// At boot, corosync can list a node whose daemon has yet to start, and whose state is newer. Before
// it first shows quorum, a node therefore waits up to 10 s for the daemons of its ring.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "replication/apply/work.h"
#include "replication/node/group_link.h"
#include "replication/node/ports.h"
#include "replication/node/quorum.h"
#include "store/base/clock.h"

namespace cfsgate::replication {

/// Threads: the node's, except is_shown().
class ShownQuorum {
public:
    /// Borrows the ports, the link of the configuration group and the quorum.
    ShownQuorum(NodePorts& ports, const GroupLink& link, const Quorum& quorum, WallClock clock,
                bool is_cold)
        : ports_(ports),
          link_(link),
          quorum_(quorum),
          clock_(std::move(clock)),
          since_(clock_()),
          waits_until_(is_cold ? SteadyTime::max() : SteadyTime()) {}

    bool is_shown() const { return is_shown_.load(std::memory_order_acquire); }
    /// Since the cold start, so Proxmox VE may have started guests. They outlast a loss of quorum.
    bool was_shown() const { return waits_until_ == SteadyTime(); }
    /// The last change of is_shown(), in seconds since 1970.
    std::uint32_t since() const { return since_; }

    /// The group's connection was read to its end after quorum was gained. corosync queues a ring's
    /// view before it reports that ring's quorum, so the link has seen the view. If the link is
    /// synced, returns a barrier that shows quorum once the applier has reached it.
    std::optional<Barrier> on_group_drained() {
        if (is_shown() || awaited_ || !link_.can_send() || awaits_daemons()) return {};
        awaited_ = ++barriers_;
        return Barrier{
            [this, number = barriers_] { ports_.post([this, number] { on_barrier(number); }); }};
    }
    /// Changes wait too. Call it only with quorum.
    bool awaits_daemons() {
        if (ports_.now() >= waits_until_) return false;
        const std::vector<NodeId> members = link_.members();
        const auto is_member = [&](NodeId node) { return std::ranges::count(members, node) > 0; };
        if (std::ranges::all_of(quorum_.ring(), is_member)) return false;
        waits_until_ = std::min(waits_until_, ports_.now() + kWaitForDaemons);
        return true;
    }
    /// A barrier from before a view proves nothing, and may have been dropped.
    void on_view() { awaited_.reset(); }
    void on_quorum_lost() {
        awaited_.reset();
        if (is_shown_.exchange(false)) since_ = clock_();
    }

private:
    static constexpr std::chrono::seconds kWaitForDaemons{10};

    void on_barrier(std::uint64_t number) {
        if (awaited_ != number) return;
        awaited_.reset();
        if (!link_.can_send()) return;
        since_ = clock_();
        waits_until_ = {};
        is_shown_.store(true, std::memory_order_release);
    }

    NodePorts& ports_;
    const GroupLink& link_;
    const Quorum& quorum_;
    const WallClock clock_;
    std::atomic<bool> is_shown_{false};
    std::uint32_t since_;
    SteadyTime waits_until_;  ///< for other daemons; the maximum until that wait begins
    std::optional<std::uint64_t> awaited_;
    std::uint64_t barriers_ = 0;
};

}  // namespace cfsgate::replication
