// SPDX-License-Identifier: Apache-2.0
// The startup decision in words.
#pragma once

#include <string>

#include "gateway/daemon/startup/inspection.h"
#include "gateway/daemon/startup/startup_plan.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// One line that starts with the action's name, such as "merge: ...".
std::string describe_plan(const StartupPlan& plan, const Inspection& found);

/// The cause and the command that resolves it. `store_version` is empty if it is not known.
Error refusal_error(StartupRefusal refusal, const Inspection& found,
                    const std::string& store_version);

}  // namespace cfsgate::gateway::daemon
