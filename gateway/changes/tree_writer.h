// SPDX-License-Identifier: Apache-2.0
// Submits the changes of one command, so that history shows them as one edit.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <utility>

#include "gateway/changes/context.h"
#include "replication/sequencer.h"
#include "store/changeset/plan.h"
#include "store/model/origin.h"

namespace cfsgate::gateway::daemon {

/// Errors of all methods: those of the sequencer; Interrupted. Threads: one.
class TreeWriter {
public:
    using Check = std::function<Status(const store::ReadView&, const Operation&)>;

    /// `command` becomes the program in the history. Borrows `context`.
    TreeWriter(const ChangeContext& context, const std::string& command, std::stop_token stop);

    void set_task(std::string task) { origin_.mark.task = std::move(task); }
    bool is_stopping() const { return stop_.stop_requested(); }

    /// False also if the tree cannot be read, which the next change reports.
    bool exists(const std::string& path) const;
    /// Errors: Busy if the path does not hold what the step expects.
    Status perform(const store::Step& step);
    /// Without `stop`, also while the daemon stops, so that a lock can be released.
    Status submit(Operation operation, Check check = {}, const std::stop_token& stop = {});
    /// Removes a lock directory if its lease has expired. In a cluster, another node may do so later.
    Status break_expired_lock(const std::string& path);
    /// Makes all changes so far durable.
    Status sync();
    /// Waits until this node has applied all that any node has been told is done.
    Status catch_up();

private:
    Status save(const WriteFile& write, const Check& check);

    const ChangeContext& context_;
    const std::stop_token stop_;
    store::Origin origin_;
};

}  // namespace cfsgate::gateway::daemon
