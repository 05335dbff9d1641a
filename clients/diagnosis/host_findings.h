// SPDX-License-Identifier: Apache-2.0
// The findings of this node as `status`, `doctor` and the console show them.
#pragma once

#include <string>

#include "clients/diagnosis/next_start.h"
#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// The checks of health::assess(), and those that the daemon lacks the facts for: the probes, the
/// next start, mirrors, mount units, Git exports, an unfinished cluster command and the last SSH
/// check. It records the latter for the daemon. `control` is the path of the control socket. Doctor
/// also gets lines without an ID, for the checks of the service that have passed or were skipped. A
/// Person gets such a line if the service was not probed.
health::Report assess_own_node(const std::string& control, const responses::Status& status,
                               Inquirer inquirer = Inquirer::Poller);
/// Only the findings of assess_own_node().
health::Findings find_own_problems(const std::string& control, const responses::Status& status,
                                   Inquirer inquirer = Inquirer::Poller);

/// Only the unfinished cluster commands, for a host on which no daemon answers.
void check_operation_logs(const std::string& state_directory, health::Report& report);

}  // namespace cfsgate::clients
