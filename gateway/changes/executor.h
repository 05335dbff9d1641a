// SPDX-License-Identifier: Apache-2.0
// Performs a plan of the change-set engine (store/changeset/plan.h) as ordinary changes.
//
// It plans, takes Proxmox VE's cluster locks for the affected files, and plans again while it holds
// them. It refuses before the first step unless that plan is the one that the caller has previewed.
// If the daemon is killed, the steps so far remain, and the locks expire after two minutes.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/changes/context.h"
#include "store/changeset/plan.h"

namespace cfsgate::gateway::daemon {

using Planner =
    std::function<Result<store::Plan>(const store::PathListing& now, const store::ClusterFacts&)>;

struct ChangeOrder {
    std::string command;  ///< for messages and the history: "undo"
    /// Loads what the planner needs. Called with `past_mutex` held, and again after waiting for a lock.
    std::function<Result<Planner>()> source;
    std::function<std::string(const store::Plan&)> task = {};  ///< for the history; may be empty
    bool dry_run = false;
    bool force = false;                   ///< overrides the plan's refusals
    std::vector<std::string> allow = {};  ///< overrides those with these names
    bool keeps_present = false;           ///< saves the current state as a snapshot first
    bool takes_locks = true;
    /// Proxmox VE aborts an operation that holds a lock for 60 seconds.
    std::chrono::seconds lock_wait{65};
    std::optional<std::string> previewed = {};  ///< the digest that the plan must have
    /// If set, it may make only the guest changes with these keys.
    std::optional<std::vector<std::string>> reviewed_guests = {};
    std::string advice = {};  ///< how else to avoid a refusal
};

struct ChangeOutcome {
    store::Plan plan;
    std::optional<std::string> refusal = {};  ///< of a dry run that needs `force`
    std::optional<std::string> snapshot = {};
};

/// Everything is durable on success. Errors: Busy if another order runs, a lock stays taken or the
/// plan has changed; NotPermitted if it needs `force`; those of the source, the plan and the steps.
Result<ChangeOutcome> execute(ChangeContext& context, const ChangeOrder& order,
                              const std::stop_token& stop);

}  // namespace cfsgate::gateway::daemon
