// SPDX-License-Identifier: Apache-2.0
// Sends entries to the systemd journal. libsystemd blocks while journald does not read, so each batch
// has a thread that its owner can abandon.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <vector>

#include "gateway/daemon/audit/entries.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Threads: one at a time.
class AuditDelivery {
public:
    /// Sends them in order, up to the first error.
    explicit AuditDelivery(std::vector<AuditEntry> entries);

    /// The result, or none if the batch is still in progress after `time`. Do not ask again afterwards.
    std::optional<Status> wait(std::chrono::milliseconds time);
    /// How many entries the journal has accepted since the last call.
    std::size_t take_sent() { return sent_->exchange(0); }

private:
    std::shared_ptr<std::atomic<std::size_t>> sent_;
    std::future<Status> result_;
};

}  // namespace cfsgate::gateway::daemon
