// SPDX-License-Identifier: Apache-2.0
// Reports about the store's past. Plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/fields.h"
#include "store/base/histogram.h"
#include "store/base/ids.h"
#include "store/base/result.h"

namespace cfsgate::store {

/// Files of a named snapshot whose content awaits a merge.
struct UnmergedFiles {
    std::string snapshot;
    std::set<std::string> paths;  ///< empty: unknown, so all files
};
using UnmergedSource = std::function<Result<std::vector<UnmergedFiles>>()>;

/// The result of a purge.
struct PurgeReport {
    std::uint64_t records = 0;             ///< journal records that have lost content
    std::vector<std::string> snapshots;    ///< files that have
    std::vector<std::string> saves;        ///< files of the condensed history that have
    std::vector<std::string> still_there;  ///< files that the tree has now, with their content
    /// Files that could not be read, and so may still hold what should go.
    std::vector<std::string> unreadable;
    std::vector<UnmergedFiles> unmerged;  ///< those that were spared
};

/// How far back the history reaches.
struct HistoryReach {
    std::optional<std::uint32_t> oldest;  ///< the time of the oldest state, if it is known
    bool is_complete = true;              ///< it begins with the store's first state
    std::uint32_t configured_seconds = 0;
    std::uint64_t condensed_bytes = 0;
    std::optional<std::string> failure;  ///< of the last attempt to condense the journal
};

/// From how many removals on the guard acts.
struct GuardLimits {
    std::uint64_t entries = 100;  ///< 0: never
    std::uint32_t seconds = 10;
};

/// Many entries went in a short time.
struct RemovalBurst {
    std::uint32_t time = 0;               ///< when it was noticed
    std::uint64_t removed = 0;            ///< entries, so far
    std::string path;                     ///< they all lay below it; "" is the root
    Sequence before;                      ///< the last journal record before it
    std::optional<std::string> snapshot;  ///< of the tree before it; empty until it is written
    /// It is a burst even without the removals of state transfers and of cfsgate's own operations.
    bool is_unexpected = false;

    CFSGATE_FIELDS(time, removed, path, snapshot);
};

struct JournalStatus {
    Sequence appended;  ///< last record written
    Sequence synced;    ///< last record known to be on stable storage
    Sequence in_tree;  ///< last record that tree.mdb has; the start after a kill repeats the others
    std::uint64_t segments = 0;
    std::uint64_t bytes = 0;           ///< written since the start
    std::optional<Durations> flushes;  ///< empty only in the status of an older daemon

    CFSGATE_FIELDS(appended, synced, in_tree, segments, bytes, flushes);
};

/// A text that an adapter has left in the journal with one of its changes.
struct Note {
    std::uint32_t time = 0;  ///< of the change
    std::string bytes;
    Sequence sequence;
    Version version;  ///< that the change gave the tree
    bool is_configuration = false;
    bool is_contradicted = false;  ///< a later state transfer may have discarded the change
};

}  // namespace cfsgate::store
