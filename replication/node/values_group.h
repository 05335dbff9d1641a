// SPDX-License-Identifier: Apache-2.0
// The group in which nodes tell each other their values and log entries (replication/values).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "replication/node/group_link.h"
#include "replication/values/values.h"

namespace cfsgate::replication {

/// Threads: the owner's one thread.
class ValuesGroup final : private LinkOwner {
public:
    /// Borrows the values and the ports.
    ValuesGroup(Values& values, NodePorts& ports, WallClock clock, const Logger& log,
                Conduct conduct)
        : values_(values),
          ports_(ports),
          link_(GroupKind::Values, *this, ports, std::move(clock), log, conduct) {}

    GroupLink& link() { return link_; }
    const GroupLink& link() const { return link_; }
    /// A value, or an entry of the cluster log.
    void send(const SubmitValue& message);
    /// Those set since the last call. During a state sync they are dropped; the next ones follow soon.
    void send_metrics();

private:
    void perform(Effect effect) override;
    void prepare_to_join() override { link_.join(); }

    Values& values_;
    NodePorts& ports_;
    GroupLink link_;
    std::vector<SubmitValue> held_log_entries_;
    std::map<std::string, SubmitValue> held_values_;  ///< the last message of each key
};

}  // namespace cfsgate::replication
