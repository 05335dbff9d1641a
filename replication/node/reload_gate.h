// SPDX-License-Identifier: Apache-2.0
// Delays the response to a save of corosync.conf until corosync has reloaded it.
//
// pmxcfs reloads within the save, and Proxmox VE relies on that: `pvecm qdevice setup` starts
// corosync-qdevice as soon as its save returns. The save is already durable when it gets here, so a
// reload that hangs only delays its success.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "replication/node/ports.h"

namespace cfsgate::replication {

/// Each response is sent once. Threads: one.
class ReloadGate {
public:
    /// Returns the ticket for release().
    std::uint64_t hold(std::function<void()> respond, SteadyTime until) {
        held_.emplace(++last_ticket_, Held{std::move(respond), until});
        return last_ticket_;
    }
    void release(std::uint64_t ticket) {
        if (auto held = held_.extract(ticket)) held.mapped().respond();
    }
    void release_overdue(SteadyTime now) {
        for (auto held = held_.begin(); held != held_.end();) {
            const auto& [ticket, save] = *held++;
            if (save.until <= now) release(ticket);
        }
    }

private:
    struct Held {
        std::function<void()> respond;
        SteadyTime until;
    };

    std::map<std::uint64_t, Held> held_;
    std::uint64_t last_ticket_ = 0;
};

}  // namespace cfsgate::replication
