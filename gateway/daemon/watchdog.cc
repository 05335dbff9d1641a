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

Watched watched_mount(const std::string& mount_point) {
    return {"mount", mount_point, [mount_point](Prober& prober, milliseconds deadline) {
                return prober.answers(mount_point, deadline);
            }};
}

Watched watched_store(const store::Store& store, const std::string& directory) {
    return {"store", directory,
            [&store](Prober&, milliseconds) { return store.read().has_value(); }};
}

Watchdog::Watchdog(Watched watched, std::chrono::microseconds interval, Logger log)
    : watched_(std::move(watched)), period_(interval / 2), log_(std::move(log)) {}

void Watchdog::begin_probing() {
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
    const bool ok = watched_.responds(prober_, deadline);
    if (ok) ::sd_notify(0, "WATCHDOG=1");
    const MutexLock lock(mutex_);
    const bool changed = !last_ ? !ok : last_->ok != ok;
    last_ = ProbeResult{.ok = ok, .at = std::chrono::steady_clock::now()};
    if (!changed) return ok;
    if (ok) {
        log_->warn("{} is responding again: {}", watched_.kind, watched_.place);
    } else {
        log_->error(
            "{} is not responding: {}; the systemd watchdog will kill the daemon unless it "
            "recovers",
            watched_.kind, watched_.place);
    }
    return ok;
}

}  // namespace cfsgate::gateway::daemon
