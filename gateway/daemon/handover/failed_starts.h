// SPDX-License-Identifier: Apache-2.0
// The record of consecutive failed starts, `<run>/starting-since`, from which backoff is computed.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace cfsgate::gateway::daemon {

/// Records this start, and returns the time since the first start of the series. A start more than
/// two minutes after the last one begins a new series. `now`: seconds of the boot clock.
std::chrono::seconds record_start(const std::string& run_directory, std::uint64_t now);

/// Ends the series: the daemon serves, or was asked to stop.
void forget_failed_starts(const std::string& run_directory);

}  // namespace cfsgate::gateway::daemon
