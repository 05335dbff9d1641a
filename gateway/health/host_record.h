// SPDX-License-Identifier: Apache-2.0
// Passes the findings about this host from the client to the daemon, which adds them to the metric and
// publishes them to the other nodes.
//
// The daemon does not check the host itself, because that runs programs and reads paths that can hang.
// Each `status` replaces the record, and cfsgate-health.timer runs one regularly. The record is beside
// the control socket, so it lasts until the host restarts. Its format is that of published findings.
#pragma once

#include <string>

#include "gateway/health/findings.h"
#include "store/base/result.h"

namespace cfsgate::health {

/// `control` is the path of the control socket. Writes nothing if the findings are unchanged.
Status record_host_findings(const std::string& control, const Findings& findings);

/// Empty if there is no readable record.
Findings recorded_host_findings(const std::string& control);

}  // namespace cfsgate::health
