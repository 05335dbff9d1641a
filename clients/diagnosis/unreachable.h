// SPDX-License-Identifier: Apache-2.0
// Explains why no daemon responds.
#pragma once

#include <string>

#include "clients/instance/control_client.h"
#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// For the host's own control socket, the finding has the unit, its state and the cause of a failure.
health::Finding diagnose_unreachable(const std::string& control, const AskError& error);

}  // namespace cfsgate::clients
