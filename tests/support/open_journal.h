// SPDX-License-Identifier: Apache-2.0
// Opens a journal without a store around it.
#pragma once

#include <memory>

#include "store/files/journal.h"

namespace cfsgate::test {

/// The journal is ready for writing.
inline Result<std::unique_ptr<store::Journal>> open_journal(const store::JournalOptions& options) {
    auto journal = CFSGATE_TRY(store::Journal::look(options, null_logger()));
    CFSGATE_TRY(journal->begin_writing());
    return journal;
}

}  // namespace cfsgate::test
