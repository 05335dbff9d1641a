// SPDX-License-Identifier: Apache-2.0
// The content of an operation log: how far a command has come, and what is due if it is killed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "clients/cluster/model/plan.h"
#include "store/base/fields.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The lock that a command holds. Each has its own log, because `join` runs other commands.
enum class LogScope : std::uint8_t { Cluster, Host };

std::string operation_log_path(const std::string& state_directory, LogScope scope);

/// How far a command has come.
struct OperationProgress {
    /// Such as "cluster leave", without its arguments, which can be secret. Empty in older logs.
    std::string command = {};
    std::string goal = {};
    std::size_t step = 0;  ///< counted from 1; it may or may not have taken effect
    std::string action = {};

    /// Whether the success of the command `later` leaves nothing of this one to finish.
    bool is_settled_by(const std::string& later) const;

    CFSGATE_FIELDS(command, goal, step, action);
};

struct OperationRecord : OperationProgress {
    std::string id = {};
    /// The InstallKey actions since the last commit point, newest first.
    std::vector<Action> keys = {};
    /// The StartService actions among the plan's final actions.
    std::vector<Action> starts = {};
    std::string kept_configuration = {};  ///< see Plan
    /// Other commands that are still unfinished, newest first.
    std::vector<OperationProgress> earlier = {};

    /// Whether something stays broken if the command is killed and not repeated.
    bool is_needed() const {
        return !keys.empty() || !starts.empty() || !kept_configuration.empty();
    }
};

/// The record to save before `plan.steps[step]` starts.
OperationRecord record_before(const Plan& plan, std::size_t step, std::string id);

/// Contains authkeys.
std::string encode_operation_record(const OperationRecord& record);
/// Errors: BadMessage.
Result<OperationRecord> parse_operation_record(const std::string& text);

/// For example, "step 2 (stop corosync); intended result: ...".
std::string describe(const OperationProgress& record);

}  // namespace cfsgate::clients
