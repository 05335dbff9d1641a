// SPDX-License-Identifier: Apache-2.0
// Records the progress of a command in a root-only file, before each step. The next command that
// takes the same lock on this host uses it to clean up after a killed one. The log also remains, as a finding,
// if a command fails and leaves some of its steps in effect.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/operation_record.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Every method but kept_configuration() requires the lock of its scope.
class OperationLog {
public:
    /// Borrows `environment`.
    OperationLog(Environment& environment, const std::string& state_directory, LogScope scope,
                 std::string command);

    /// If a command was killed during a key rotation and before the reload, restores the previous
    /// authkey on each node that still has that rotation's key. Errors: the log is invalid.
    Status recover();
    /// That of a killed command's plan. Empty if the log is missing or invalid; recover() reports the
    /// latter.
    std::string kept_configuration() const;
    /// Whether recover() found a killed command.
    bool follows_killed_command() const { return earlier_.has_value(); }
    /// Makes `plan` start the HA services that the killed command stopped. A node that is offline or
    /// no longer a member must not block the plan, so its services are started at once if possible.
    void take_over_final_actions(const ClusterState& state, Plan& plan);

    /// Records that `plan.steps[step]` is about to start, with the values that a rollback restores.
    Status record(const Plan& plan, std::size_t step);
    /// Call it once all final actions have succeeded. Deletes the log, unless a command is unfinished:
    /// this one if it has failed with steps in effect, or an earlier one that it has not settled.
    Status finish(bool has_succeeded, bool has_steps_in_effect);

private:
    Environment& environment_;
    std::string path_;
    std::string id_;
    std::string command_;
    std::optional<OperationRecord> earlier_;  ///< what recover() has found
    std::optional<OperationRecord> own_;      ///< of the last step that has started
    /// Of the commands in `earlier_`, those that this one does not finish.
    std::vector<OperationProgress> unsettled_;
    std::vector<Action> due_;
};

}  // namespace cfsgate::clients
