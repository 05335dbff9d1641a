// SPDX-License-Identifier: Apache-2.0
// The cluster's part of `status`, for people. No I/O.
#pragma once

#include <string>
#include <vector>

#include "gateway/api/responses.h"
#include "gateway/health/cluster_text.h"

namespace cfsgate::clients {

/// Empty in local mode.
std::vector<std::string> cluster_lines(const responses::Status& status);

/// Such as "yes, since 2026-01-31 13:45:00", or "no, since ...: why".
std::string quorum_text(const responses::Cluster& cluster);

}  // namespace cfsgate::clients
