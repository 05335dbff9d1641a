// SPDX-License-Identifier: Apache-2.0
// Asks the installed daemon, and on a member also corosync, whether they would start again.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// A check that has passed is repeated for a Poller, such as a script or the console, after some seconds,
/// or minutes if a systemd timer runs it. Only Doctor begins to check a daemon that is not a service.
enum class Inquirer : std::uint8_t { Doctor, Person, Poller };

/// A check that has failed or has no result is a finding, and is always repeated.
///
/// Requires is_on_host_of(). Returns the findings, or a line that says that it has passed. Returns
/// nothing if it is not due, and for a further instance that was started by hand.
health::Findings check_next_start(const std::string& control, const responses::Status& status,
                                  Inquirer inquirer);

}  // namespace cfsgate::clients
