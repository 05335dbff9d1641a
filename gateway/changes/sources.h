// SPDX-License-Identifier: Apache-2.0
// What restore, undo and a trial's rollback propose to the engine. Each result is a
// ChangeOrder::source, and writes what it has found to its last argument, which must outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "gateway/changes/executor.h"
#include "gateway/changes/past_trees.h"

namespace cfsgate::gateway::daemon {

using ChangeSource = std::function<Result<Planner>()>;

struct RestoreScope {
    std::function<Result<store::PastState>()> tree;
    /// Each with all below it; "" is everything. A file among them counts as named.
    std::vector<std::string> paths;
    /// Without paths. If it is unattended, a path that the tree lacks is deleted instead of refused.
    store::Proposal options = {};
    bool is_from_file = false;  ///< so the tree has no place in this node's history
    bool is_partial = false;    ///< the tree may lack directories and credentials that existed
};
ChangeSource restore_source(const ChangeContext& context, RestoreScope scope,
                            store::HistoryPoint& position);

struct UndoChoice {
    store::EditQuery query = {};            ///< finds the last edit,
    std::optional<Version> version = {};    ///< unless this names one
    std::optional<Sequence> expected = {};  ///< the edit's last record, if the caller has seen it
};
/// If the last edit is an undo that was interrupted, it finishes that one.
ChangeSource undo_source(const ChangeContext& context, UndoChoice choice, store::Edit& undone);
/// What the history records as the task of an undo: "undo VERSION STEPS".
std::string undo_task(const store::Edit& undone, const store::Plan& plan);

}  // namespace cfsgate::gateway::daemon
