// SPDX-License-Identifier: Apache-2.0
// The work of a cluster's node on its tree, in order.
#pragma once

#include <functional>
#include <variant>

#include "replication/apply/tree_applier.h"

namespace cfsgate::replication {

/// A submission that is to be made ready for the tree as all work before it leaves it.
struct PrepareChange {
    Submission submission;
    std::function<void(Submission, Status)> prepared;
};

/// Tells when all work before it is done. It is dropped if this node leaves the group.
struct Barrier {
    std::function<void()> reached;
};

using Work =
    std::variant<OrderedChange, ReadState, ReadUpdates, ReadMoreUpdates, StopReadingUpdates, Commit,
                 ComputeChecksum, PrepareChange, BeginEpoch, Seal, Barrier>;

}  // namespace cfsgate::replication
