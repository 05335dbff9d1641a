// SPDX-License-Identifier: Apache-2.0
// What changes for commands on a host where cfsgate is the shadow of pmxcfs.
#pragma once

#include <optional>
#include <string>

#include "clients/arguments.h"

namespace cfsgate::clients {

inline constexpr const char* kShadowUnit = "cfsgate-shadow.service";

bool is_shadow_enabled();
/// Directs a call that names no other daemon to the shadow's store.
void select_shadow_store(Arguments& arguments);
/// Why the command must not run, if it is directed to the shadow's store.
std::optional<std::string> shadow_refusal(const Command& command, const Arguments& arguments);

}  // namespace cfsgate::clients
