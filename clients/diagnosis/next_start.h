// SPDX-License-Identifier: Apache-2.0
// Asks the installed daemon, and on a member also corosync, whether they would start again.
#pragma once

#include <optional>
#include <string>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// That takes too long for every `status`. Unless `always` is set, a check that has passed is repeated only
/// for a service, after an hour, a restart or a change of the host's configuration files.
///
/// Requires is_on_host_of(). Returns nothing for a further instance that was started by hand, whose
/// next start is unknown. After a timeout or the daemon's exit, returns the last failure or nothing.
std::optional<health::Findings> check_next_start(const std::string& control,
                                                 const responses::Status& status, bool always);

}  // namespace cfsgate::clients
