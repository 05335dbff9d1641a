// SPDX-License-Identifier: Apache-2.0
// Decides when a node that has gained quorum shows it.
//
// Proxmox VE's services wait for quorum at boot, then read files and save them again. If quorum
// appeared before the state sync had ended, they would write stale content for the whole cluster.
// Once shown, quorum stays through later state syncs, because the HA services would otherwise give
// up their locks at every membership change.
//
// Before it shows quorum, a node also waits for daemons that may have a newer state (daemon_wait.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "replication/apply/work.h"
#include "replication/node/daemon_wait.h"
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
                bool is_cold, Logger log)
        : ports_(ports),
          link_(link),
          quorum_(quorum),
          clock_(std::move(clock)),
          wait_(quorum, std::move(log)),
          since_(clock_()),
          was_shown_(!is_cold) {}

    bool is_shown() const { return is_shown_.load(std::memory_order_acquire); }
    /// Since the cold start, so Proxmox VE may have started guests. They outlast a loss of quorum.
    bool was_shown() const { return was_shown_; }
    /// The last change of is_shown(), in seconds since 1970.
    std::uint32_t since() const { return since_; }
    DaemonWait& daemon_wait() { return wait_; }
    const std::vector<NodeId>& awaited_daemons() const { return wait_.awaited(); }

    /// The group's connection was read to its end after quorum was gained. corosync queues a ring's
    /// view before it reports that ring's quorum, so the link has seen the view. If the link is
    /// synced, returns a barrier that shows quorum once the applier has reached it.
    std::optional<Barrier> on_group_drained() {
        if (is_shown() || awaited_ || !link_.can_send() || awaits_daemons()) return {};
        awaited_ = ++barriers_;
        return Barrier{
            [this, number = barriers_] { ports_.post([this, number] { on_barrier(number); }); }};
    }
    /// Changes wait too. Call it only while the link can send.
    bool awaits_daemons() { return !is_shown() && wait_.must_wait(link_.members(), ports_.now()); }
    /// True once in each view and ring in which other members may be waiting, although this one
    /// serves. Any change that it sends ends their wait.
    bool must_announce() {
        if (is_announced_ || !is_shown() || !link_.can_send()) return false;
        is_announced_ = true;
        const std::vector<NodeId> members = link_.members();
        return members.size() > 1 && !quorum_.without_daemon(members).empty();
    }

    void on_change_delivered() { wait_.on_change_delivered(); }
    /// A barrier from before a view proves nothing, and may have been dropped.
    void on_view(const std::vector<NodeId>& members) {
        awaited_.reset();
        is_announced_ = false;
        wait_.on_view(members);
    }
    void on_ring() { is_announced_ = false; }
    void on_quorum_lost() {
        awaited_.reset();
        if (!is_shown_.exchange(false)) return;
        since_ = clock_();
        wait_.on_shown_quorum_lost();
    }
    void on_corosync_lost() { wait_.on_corosync_lost(); }

private:
    void on_barrier(std::uint64_t number) {
        if (awaited_ != number) return;
        awaited_.reset();
        if (!link_.can_send()) return;
        since_ = clock_();
        was_shown_ = true;
        is_announced_ = false;
        wait_.on_quorum_shown();
        is_shown_.store(true, std::memory_order_release);
    }

    NodePorts& ports_;
    const GroupLink& link_;
    const Quorum& quorum_;
    const WallClock clock_;
    DaemonWait wait_;
    std::atomic<bool> is_shown_{false};
    std::uint32_t since_;
    bool was_shown_;
    bool is_announced_ = false;
    std::optional<std::uint64_t> awaited_;
    std::uint64_t barriers_ = 0;
};

}  // namespace cfsgate::replication
