// SPDX-License-Identifier: Apache-2.0
// Repeats what the journal says: for the start of a store, for its past, and for a repair.
#pragma once

#include <optional>
#include <string_view>

#include "store/change/record.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

/// Applies a journal record to the tree that it was made on. Returns the entry that it was about;
/// none for a takeover. Errors: Corrupt, BadMessage: it does not belong there.
Result<std::optional<InodeNumber>> replay_record(WritableTree& tree, std::string_view payload);
/// The same for a decoded operation. A record that does not apply leaves the tree unchanged.
Result<InodeNumber> replay_operation(WritableTree& tree, const JournalRecord& record);
/// replay_record() of the record after tree.journal(), which it advances. Errors: Corrupt, NoSpace.
Result<std::optional<InodeNumber>> replay_next(WritableTree& tree, std::string_view payload);

}  // namespace cfsgate::store
