// SPDX-License-Identifier: Apache-2.0
// What changes for commands if the instance is the shadow of pmxcfs. pmxcfs keeps changing /etc/pve
// while the shadow is not recording, so the shadow's newest state is then not the current one.
#pragma once

#include <optional>
#include <string>

#include "clients/cli/arguments.h"

namespace cfsgate::clients {

inline constexpr const char* kShadowUnit = "cfsgate-shadow.service";

bool is_shadow_enabled();
/// The error for a command that does not apply in shadow mode.
std::string unavailable_in_shadow(const Command& command);

/// Waits for the shadow on the control socket to catch up. If it cannot, says why and how old its
/// state is.
std::optional<std::string> lag_of_running_shadow(const Arguments& arguments);
/// Says how old the state in the state directory is, if it is the store of a shadow.
std::optional<std::string> lag_of_stopped_shadow(const Arguments& arguments);

}  // namespace cfsgate::clients
