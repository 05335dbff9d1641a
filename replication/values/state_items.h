// SPDX-License-Identifier: Apache-2.0
// A member's state in the values group, as the items of a reconciliation. WIRE.md, "Reconciliation".
#pragma once

#include <map>
#include <string>
#include <vector>

#include "replication/core/reconciliation.h"
#include "replication/values/log_ring.h"

namespace cfsgate::replication {

struct ValuesState {
    std::vector<LogEntry> log;  ///< in any order
    std::map<NodeId, std::map<std::string, std::string>> values;
};

Items to_items(const ValuesState& state);
/// Skips the items of an unknown kind, which a later version may add. Errors: BadMessage.
Result<ValuesState> from_items(const Items& items);

}  // namespace cfsgate::replication
