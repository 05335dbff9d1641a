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

health::Findings recorded_ssh_failures(const std::string& control, const responses::Status& status);

}  // namespace cfsgate::clients
