// SPDX-License-Identifier: Apache-2.0
// Records the progress of a change to a running cluster in a root-only file, before each step. The next
// command that takes the configuration lock on this host uses it to clean up after a killed one.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class OperationLog {
public:
    /// Borrows `environment`.
    OperationLog(Environment& environment, const std::string& state_directory);

    /// Requires the configuration lock. If a command was killed during a key rotation and before
    /// the reload, restores the previous authkey on each node that still has that rotation's key.
    /// Returns the killed command's final actions, which are still due. Errors: the log is invalid.
    Result<std::vector<Action>> recover();

    /// Records that `plan.steps[step]` is about to start, with the values that a rollback restores.
    Status record(const Plan& plan, std::size_t step);
    /// Deletes the log.
    Status finish();

private:
    Environment& environment_;
    std::string path_;
    std::string id_;
};

}  // namespace cfsgate::clients
