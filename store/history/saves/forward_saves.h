// SPDX-License-Identifier: Apache-2.0
// Reads history forwards, for copying it elsewhere. The work does not depend on older history.
#pragma once

#include <vector>

#include "store/base/result.h"
#include "store/history/saves/reverse_saves.h"

namespace cfsgate::store {

/// The state after the record `from`. If that has expired or is corrupt, the first later state that
/// the history continues; if `from` is in the future, the current state.
Result<SavedState> first_state_from(const SaveSource& source, Sequence from);

struct SaveSlice {
    std::vector<Save> saves;  ///< oldest first; there may be none
    Sequence end;             ///< the last record that the slice covers
};

/// A bounded number of the saves after a state of first_state_from(), or after the end of a slice. It
/// never splits those of one record. Errors: NotFound if they have expired since; Corrupt.
Result<SaveSlice> read_saves_after(const SaveSource& source, Sequence after);

}  // namespace cfsgate::store
