// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/watchdog.h"

#include <systemd/sd-daemon.h>

#include <algorithm>

namespace cfsgate::gateway::daemon {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnswerDeadline{5000};
constexpr std::chrono::microseconds kAfterFailure{1'000'000};

}  // namespace

std::optional<std::chrono::microseconds> expected_watchdog_interval() {
    std::uint64_t microseconds = 0;
    if (::sd_watchdog_enabled(0, &microseconds) <= 0) return {};
    return std::chrono::microseconds(microseconds);
}

Watchdog::Watchdog(std::string mount_point, std::chrono::microseconds interval, Logger log)
    : mount_point_(std::move(mount_point)), period_(interval / 2), log_(std::move(log)) {
    // After a failure the next sign is due soon, and a mount that answers again has to be seen before.
    worker_.repeat("watchdog", "probing the mount",
                   [this] { return probe() ? period_ : std::min(period_, kAfterFailure); });
}

std::optional<ProbeResult> Watchdog::last() const {
    const MutexLock lock(mutex_);
    return last_;
}

bool Watchdog::probe() {
    // Half of the period is left for the sign to arrive in time.
    const auto deadline =
        std::min(kAnswerDeadline, std::chrono::duration_cast<milliseconds>(period_) / 2);
    const bool ok = prober_.answers(mount_point_, deadline);
    if (ok) ::sd_notify(0, "WATCHDOG=1");
    const MutexLock lock(mutex_);
    const bool changed = !last_ ? !ok : last_->ok != ok;
    last_ = ProbeResult{.ok = ok, .at = std::chrono::steady_clock::now()};
    if (!changed) return ok;
    if (ok) {
        log_->warn("mount is responding again: {}", mount_point_);
    } else {
        log_->error(
            "mount is not responding: {}; the systemd watchdog will kill the daemon unless it "
            "recovers",
            mount_point_);
    }
    return ok;
}

}  // namespace cfsgate::gateway::daemon
