// SPDX-License-Identifier: Apache-2.0
// The only code that deletes journal segments and snapshots.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/files/layout.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

struct DeletionProposal {
    Deleter by = Deleter::Retention;
    std::vector<std::string> snapshots = {};   ///< file names
    std::vector<std::uint64_t> segments = {};  ///< oldest first
    std::vector<std::string> saves = {};       ///< file names, oldest first

    bool empty() const { return snapshots.empty() && segments.empty() && saves.empty(); }
};

enum class DeletionResult : std::uint8_t {
    Deleted,
    Deferred,  ///< a reader has pinned the history; nothing was deleted
};

/// Deletes the files if may_delete() permits each of them, and if a verified snapshot and an unbroken
/// journal still reach the record `current` without them. Callers must not overlap. Errors: Invalid
/// for a file that is not permitted; Corrupt if the rest is insufficient; system errors.
Result<DeletionResult> delete_history_files(const PastSource& source, Sequence current,
                                            const DeletionProposal& proposal);

/// Retention deletes nothing while a pin exists, in any process. It is a shared flock on the oldest
/// segment.
class HistoryPin {
public:
    /// Waits for a deletion that is in progress. Pins nothing if no segment can be opened.
    static Result<HistoryPin> take(const std::string& directory);

private:
    UniqueFd segment_;
};

/// Deletes the temporary files of earlier processes. No other process may use the directory.
Status delete_temporary_files(const std::string& directory);

}  // namespace cfsgate::store
