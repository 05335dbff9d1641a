// SPDX-License-Identifier: Apache-2.0
// Explains why no daemon responds.
#pragma once

#include <string>

#include "clients/instance/control_client.h"
#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// For the host's own control socket, the finding has the unit, its state and the cause of a failure.
/// `fallback_remedy` applies if the daemon does not run and its unit is unknown.
health::Finding diagnose_unreachable(const std::string& control, const AskError& error,
                                     const std::string& fallback_remedy = "");

}  // namespace cfsgate::clients
