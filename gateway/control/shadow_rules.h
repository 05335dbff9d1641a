// SPDX-License-Identifier: Apache-2.0
// How requests differ in shadow mode.
#pragma once

#include <string_view>

#include "gateway/control/command.h"

namespace cfsgate::gateway::daemon {

/// Lets the store catch up with pmxcfs before a request. Errors: NotSupported if the request does not
/// apply; Busy if it needs the current state and the shadow is not recording.
Status prepare_shadow_request(const ControlContext& context, std::string_view command);

}  // namespace cfsgate::gateway::daemon
