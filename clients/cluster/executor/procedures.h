// SPDX-License-Identifier: Apache-2.0
// Performs single actions. Passes operations to their nodes, and implements the procedures.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/action.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class ActionRunner {
public:
    /// Borrows both. `endpoint` is null if the command has no join endpoint.
    ActionRunner(Environment& environment, JoinEndpoint* endpoint)
        : environment_(environment), endpoint_(endpoint) {}

    /// Errors: the cause, and the next step if there is a specific one.
    Status perform(const Action& action);

private:
    struct Procedures;

    Environment& environment_;
    JoinEndpoint* endpoint_;
    std::optional<JoinGrant> grant_;  ///< from the last AddMember
};

/// Calls `missing` until it returns an empty text or the time is up. Returns its last text.
/// Deferred signals do not end it, so a step should use wait_or_interrupt().
std::string wait_until(CommandClock& clock, std::chrono::seconds limit,
                       const std::function<std::string()>& missing);
/// Like wait_until(). Errors: Interrupted.
Result<std::string> wait_or_interrupt(Environment& environment, std::chrono::seconds limit,
                                      const std::function<std::string()>& missing);

/// Waits until these members are online. Errors: Interrupted; TimedOut, with the daemon's error, or
/// with the names of the offline members followed by `complaint`.
Status await_online(Environment& environment, const std::vector<std::string>& members,
                    std::chrono::seconds limit, const std::string& complaint);

/// Describes an online member whose corosync has loaded neither `version` or later, nor
/// `tolerated`; empty if there is none.
std::string outdated_member(Environment& environment, const DaemonStatus& status,
                            std::uint64_t version, std::uint64_t tolerated);

}  // namespace cfsgate::clients
