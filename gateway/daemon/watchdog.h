// SPDX-License-Identifier: Apache-2.0
// Tells systemd that the mount answers, as long as it does.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "gateway/daemon/probe.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The result of the last probe, for `status`.
struct ProbeResult {
    bool ok = false;
    std::chrono::steady_clock::time_point at;
};

/// What has to respond for the daemon to count as alive.
struct Watched {
    const char* kind = "";  ///< for the log, with `place`
    std::string place;
    std::function<bool(Prober&, std::chrono::milliseconds deadline)> responds;
};

Watched watched_mount(const std::string& mount_point);
/// For a daemon without a mount. A read that hangs also withholds the sign. Borrows `store`.
Watched watched_store(const store::Store& store, const std::string& directory);

/// How often systemd expects a sign, if it does ($WATCHDOG_USEC and $WATCHDOG_PID).
std::optional<std::chrono::microseconds> expected_watchdog_interval();

/// A thread that probes the mount at half the interval, after a failure each second, and sends the sign
/// only after a probe that succeeded. Without it nothing probes: an idle daemon is idle.
class Watchdog {
public:
    Watchdog(Watched watched, std::chrono::microseconds interval, Logger log);

    /// Call it once, when requests are about to be answered. They wait on purpose until then.
    void begin_probing();
    std::optional<ProbeResult> last() const CFSGATE_EXCLUDES(mutex_);

private:
    /// Whether the mount answers.
    bool probe() CFSGATE_EXCLUDES(mutex_);

    const Watched watched_;
    const std::chrono::microseconds period_;
    Logger log_;
    Prober prober_;
    mutable Mutex mutex_;
    std::optional<ProbeResult> last_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;  // its end waits for the probe at hand
};

}  // namespace cfsgate::gateway::daemon
