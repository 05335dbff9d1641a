// SPDX-License-Identifier: Apache-2.0
// Plans a restore, takes Proxmox VE's locks, and performs it as ordinary changes.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/control/command.h"
#include "gateway/control/past.h"
#include "gateway/control/restore/guest_changes.h"
#include "store/history/restore_plan.h"

namespace cfsgate::gateway::daemon {

struct RestoreOrder {
    /// Called with PurgeWorker::past_mutex() held, and again after waiting for a lock.
    std::function<Result<TreeThen>()> source;
    /// None lies below another; "" is everything.
    std::vector<std::string> paths;
    bool dry_run = false;
    bool move_guests = false;
    bool credentials = false;     ///< also overwrite and delete existing ones
    bool force = false;           ///< also delete guests that are in use, or change their disks
    bool restores_times = true;   ///< of modification
    bool removes_absent = false;  ///< a path that the source lacks is deleted instead of refused
    bool keeps_present = false;   ///< saves the current state as a snapshot first
    /// Proxmox VE aborts an operation that holds a lock for 60 seconds.
    std::chrono::seconds lock_wait{65};
    /// If set, the restore may make only the guest changes with these keys.
    std::optional<std::vector<std::string>> reviewed_guests = {};
    /// If set, makes the plan in place of `paths`.
    std::function<Result<store::RestorePlan>(const TreeThen& now, const TreeThen& then)> planner =
        {};
};

struct RestoreOutcome {
    nlohmann::json position;
    store::RestorePlan plan;
    std::vector<GuestChange> guests;
    std::string snapshot = {};
};

nlohmann::json describe_guest_changes(const std::vector<GuestChange>& guests);

/// Errors: Busy if another restore runs or a lock stays taken; NotPermitted if it needs `force`;
/// those of the source, the plan and the changes.
Result<RestoreOutcome> restore_paths(ControlContext& context, const RestoreOrder& order,
                                     const std::stop_token& stop);

}  // namespace cfsgate::gateway::daemon
