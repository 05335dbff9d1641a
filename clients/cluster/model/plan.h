// SPDX-License-Identifier: Apache-2.0
// A plan has the steps from the inspected state to the requested one, or the reasons for refusing.
// It omits what is already done, so an interrupted command can be run again.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/action.h"
#include "store/base/fields.h"

namespace cfsgate::clients {

struct Step {
    Action action;
    /// Runs, in this order, if this step or a later one fails. Stops at its first failure.
    std::vector<Action> undo = {};
    /// A commit point: once this step has started, it and the earlier steps are never rolled back.
    bool stays = false;
    /// If one of a series of optional steps fails, only that series is rolled back, and the plan continues
    /// with a warning.
    bool is_optional = false;
};

/// A failed preflight check.
struct Problem {
    std::string name;  ///< for --allow; empty: it cannot be overridden
    std::string text;
    std::string cure;  ///< the next step

    CFSGATE_FIELDS(name, text, cure);
};

/// Rules of the validator that a plan breaks deliberately.
struct Exceptions {
    bool loses_quorum = false;
};

struct Plan {
    std::vector<Problem> problems;
    std::vector<std::string> warnings;  ///< printed before the first step
    std::vector<Step> steps;
    /// Run last, also after a rollback. A failure does not stop the remaining ones.
    std::vector<Action> afterwards = {};
    std::string done;                ///< describes the final state
    std::vector<std::string> notes;  ///< printed after the last step
    std::string without_ssh = {};  ///< advice on how to proceed if a member is unreachable over SSH
    Exceptions exceptions = {};
    /// Defects that the plan leaves in place. Printed last, also if there is nothing to do.
    std::vector<std::string> unresolved = {};
    /// If not empty, the steps cannot reach the goal, and the command fails with this after them.
    std::string shortfall = {};
    /// A corosync.conf with what the steps remove and add again. The operation log keeps it.
    std::string kept_configuration = {};
};

/// The problems that `allowed` does not name.
std::vector<Problem> remaining(const std::vector<Problem>& problems,
                               const std::vector<std::string>& allowed);

/// The last corosync.conf that the plan distributes; null if there is none.
const std::string* final_configuration(const Plan& plan);

/// Calls `visit` with every step, undo action and final action.
void for_each_action(const Plan& plan, const auto& visit) {
    for (const Step& step : plan.steps) {
        visit(step.action);
        for (const Action& undo : step.undo) visit(undo);
    }
    for (const Action& action : plan.afterwards) visit(action);
}

}  // namespace cfsgate::clients
