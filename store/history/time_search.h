// SPDX-License-Identifier: Apache-2.0
// Runs a TimeLookup over the condensed history and the journal.
#pragma once

#include <cstdint>

#include "store/base/result.h"
#include "store/files/journal_reader.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

/// `journal` has a segment. Errors: those of TimeLookup::finish(), and of reading.
Result<Sequence> find_state_at_time(const PastSource& source, const JournalReader& journal,
                                    std::uint32_t time, std::uint32_t now);

}  // namespace cfsgate::store
