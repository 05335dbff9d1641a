// SPDX-License-Identifier: Apache-2.0
// The daemon's numbers for Prometheus. They come from the answer to `cfsgate status`, so that there is
// one list of them. Their man page is generated from the HELP texts.
#pragma once

#include <string>

#include "gateway/api/responses.h"

namespace cfsgate::gateway::daemon {

inline constexpr const char* kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

/// Leaves out what a status does not have: a daemon in local mode has no votes.
std::string metrics_text(const responses::Status& status);

}  // namespace cfsgate::gateway::daemon
