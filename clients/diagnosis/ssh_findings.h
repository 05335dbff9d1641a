// SPDX-License-Identifier: Apache-2.0
// Whether root can log in to the other members. `doctor` checks that and records the result, so that
// `status` does not wait for SSH.
#pragma once

#include <string>

#include "clients/cli/arguments.h"
#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// Logs in to each online member, and records the results. Returns the lines for `doctor`.
health::Findings check_ssh_logins(const Arguments& arguments, const responses::Cluster& members);

/// Reports the recorded failures that are not outdated. The check has a verdict only if every other
/// member has a record, which a reboot deletes, and none of them is an outdated failure.
void check_recorded_ssh_logins(const std::string& control, const responses::Status& status,
                               health::Report& report);

}  // namespace cfsgate::clients
