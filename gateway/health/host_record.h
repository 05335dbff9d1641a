// SPDX-License-Identifier: Apache-2.0
// The records in which checks of this host leave their findings, beside the control socket. They last
// until the host restarts.
//
// The daemon does not check the host itself, because that runs programs and uses paths that can hang.
// Each `status` replaces the record kHostJob, from which the daemon feeds the metric and the other
// nodes, and cfsgate-health.timer runs one regularly. Checks that are too slow for every `status` have
// records of their own.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/health/findings.h"
#include "store/base/result.h"

namespace cfsgate::health {

inline constexpr const char* kHostJob = "host";

/// Replaces the job's record. `control` is the path of the control socket.
Status record_findings(const std::string& control, const std::string& job, Findings findings,
                       std::string context = {});

/// Empty, and as old as the boot, if there is no readable record.
responses::FindingRecord read_record(const std::string& control, const std::string& job);

/// The clock of FindingRecord::time.
std::int64_t seconds_since_boot();

}  // namespace cfsgate::health
