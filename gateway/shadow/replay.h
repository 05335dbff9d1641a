// SPDX-License-Identifier: Apache-2.0
// Records a transaction of pmxcfs as the operation that it was, and checks our apply() against it.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/config_db/private_copy.h"
#include "store/store.h"

namespace cfsgate::gateway::shadow {

struct Replay {
    enum class Result : std::uint8_t {
        Recorded,     ///< apply() gave the same rows
        Differs,      ///< it did not, or refused the operation
        NoOperation,  ///< no single operation explains the rows, as after a state transfer
    };
    Result result = Result::NoOperation;
    std::string difference = {};              ///< the operation, and how the results differ
    std::vector<store::Change> changes = {};  ///< of a recorded one
};

/// A change that the shadow itself is making through pmxcfs's mount, and its origin.
struct AnnouncedChange {
    Operation operation;
    std::string note;
};

/// `after`: the database after the transaction. `candidates`: the rows that it may have changed. The
/// store is changed only if the result is Recorded. `now` dates operations that carry no time.
/// If the transaction is the change `own`, it is recorded with that note.
Result<Replay> replay_transaction(store::Store& store, const store::PrivateCopy& after,
                                  std::set<InodeNumber> candidates, std::uint32_t now,
                                  const std::optional<AnnouncedChange>& own);

}  // namespace cfsgate::gateway::shadow
