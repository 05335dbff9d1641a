// SPDX-License-Identifier: Apache-2.0
// The file `trial` in the state directory: a pending `cfsgate try`.
//
// Format 1 is a list of fields, each ended by a NUL: "cfsgate trial 1", the snapshot, the duration,
// the deadline, and one or more paths.
//
// The nodes know of each other's trials through notices in the tree. A notice has the fields
// "cfsgate trial notice 1", the state, the version, the number of notes, the notes, and then those of the file.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/changes/context.h"
#include "store/changeset/listing.h"

namespace cfsgate::gateway::daemon {

class TreeWriter;

struct TrialRecord {
    std::string snapshot = {};  ///< the state to return to
    std::uint32_t seconds = 0;
    std::uint64_t deadline = 0;  ///< in seconds since 1970
    std::vector<std::string> paths;
};

std::string encode_trial(const TrialRecord& trial);
/// Errors: Corrupt.
Result<TrialRecord> decode_trial(std::string_view bytes);

struct TrialNotice {
    enum class State : std::uint8_t { Pending, Confirmed, RolledBack };

    TrialRecord record;  ///< after a rollback, its deadline is the time of that
    Version version;     ///< at which the trial began; 0 if that is unknown
    State state = State::Pending;
    std::vector<std::string> notes =
        {};  ///< what the rollback left alone, deleted or did to guests
};

/// Errors: Corrupt.
Result<TrialNotice> decode_trial_notice(std::string_view bytes);

/// Normalizes the paths and drops those below another. Errors: Invalid for a path that is or can
/// contain a guest configuration, an HA file, corosync.conf or runtime state.
Result<std::vector<std::string>> trial_paths(const std::vector<std::string>& paths);

/// By the name of the owner. Files that cannot be parsed are omitted.
Result<std::map<std::string, TrialNotice>> read_trial_notices(const store::Store& store);
/// Durable on return. Without a notice, it removes the node's.
Status write_trial_notice(const store::Store& store, TreeWriter& writer, const std::string& node,
                          const std::optional<TrialNotice>& notice);

/// The paths of the fork's pending and rolled-back trials that the cluster knows differently or not at all.
std::vector<std::string> paths_on_trial(const store::PathListing& fork,
                                        const store::PathListing& cluster);

}  // namespace cfsgate::gateway::daemon
