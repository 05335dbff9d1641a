// SPDX-License-Identifier: Apache-2.0
#include "clients/host/diagnosis.h"

namespace cfsgate::clients {
namespace {

constexpr std::uint64_t kWatchdogMs = 60'000;

std::string seconds_text(std::uint64_t milliseconds) {
    const std::uint64_t tenths = (milliseconds + 50) / 100;
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

}  // namespace

const char* to_string(Level level) {
    switch (level) {
        case Level::Ok: return "ok";
        case Level::NotChecked: return "not checked";
        case Level::Warning: return "warning";
        case Level::Problem: return "problem";
    }
    return "";
}

Diagnosis check_timeouts(const CorosyncSettings& settings) {
    const std::uint64_t sum = settings.token_ms + settings.consensus_ms;
    const std::string found = "token " + seconds_text(settings.token_ms) + " + consensus " +
                              seconds_text(settings.consensus_ms) + " with " +
                              std::to_string(settings.node_names.size()) + " nodes";
    if (sum <= kWatchdogMs / 2) return {Level::Ok, "timeouts", found};
    return {sum < kWatchdogMs ? Level::Warning : Level::Problem, "timeouts",
            found +
                ": a node failure would stall the cluster for more than half of the 60 s watchdog "
                "timeout; lower token or token_coefficient (125) in /etc/pve/corosync.conf",
            "timeouts-long"};
}

}  // namespace cfsgate::clients
