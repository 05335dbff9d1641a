// SPDX-License-Identifier: Apache-2.0
// The facts about a state directory that recovery depends on. A survey only reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/recovery/finding.h"
#include "store/recovery/journal_survey.h"
#include "store/recovery/leftover_plan.h"

namespace cfsgate::store {

/// Which store, and how its journal begins.
struct PastSource {
    std::string directory;
    StoreIds ids;
    bool from_empty = true;
    SharedIndex index = {};
};

struct SurveyedSnapshot {
    std::string file;
    bool automatic = false;
    Sequence at;                      ///< the last journal record that it contains
    bool verified = false;            ///< it was read completely and is valid
    Version version;                  ///< if verified
    std::optional<Error> fault;       ///< why it is unusable
    Sequence limit = kNoRecordLimit;  ///< the record after this one does not apply to it
};

enum class TreeCondition : std::uint8_t {
    Unusable,      ///< missing, unreadable, from another store, or not examined
    Partial,       ///< some entries are unreadable
    Inconsistent,  ///< readable, but it violates an invariant
    Sound,
};

/// The evidence that tree.mdb has lost no write.
enum class TreeTrust : std::uint8_t {
    None,
    SameBoot,  ///< no power failure, but a writeback error would have gone unnoticed
    HeldOpen,  ///< a descriptor that was held open reports no error
    Clean,     ///< unchanged since a clean stop
};

struct SurveyedTree {
    TreeCondition condition = TreeCondition::Unusable;
    TreeTrust trust = TreeTrust::None;
    Sequence at;                          ///< the last journal record that it contains
    Sequence limit = kNoRecordLimit;      ///< the record after this one does not apply to it
    std::optional<bool> matches_rebuild;  ///< none until the two were compared
};

/// Whoever executes a plan adds what it learns, such as a corrupt snapshot, and plans again.
struct Survey {
    bool state_known = true;                  ///< `state` is valid and belongs to this store
    bool from_empty = false;                  ///< record 1 applies to the empty tree
    Sequence empty_limit = kNoRecordLimit;    ///< SurveyedSnapshot::limit for the empty tree
    std::vector<SurveyedSnapshot> snapshots;  ///< oldest first
    JournalSurvey journal;
    /// Filled in by the caller: startup opens the file, and offline commands use a child process.
    SurveyedTree tree;
    UnpackEvidence unpack;        ///< filled in by the caller, from survey_unpack()
    std::vector<Finding> damage;  ///< in snapshots and segments, as far as they were read
};

enum class SurveyDepth : std::uint8_t {
    Names,    ///< opens no file; the caller describes the journal
    Headers,  ///< reads the segment headers; safe while a daemon runs
    Full,     ///< verifies every snapshot and record
};

/// Surveys the store that `state` describes, as if the files in `ignored` did not exist.
Result<Survey> survey_store(const std::string& directory, const StateFile& state, SurveyDepth depth,
                            const std::vector<std::string>& ignored = {});
/// The same at SurveyDepth::Headers.
Result<Survey> survey_store(const PastSource& source, const std::vector<std::string>& ignored = {});

/// Ascending.
Result<std::vector<std::uint64_t>> segment_numbers_except(const std::string& directory,
                                                          const std::vector<std::string>& ignored);

/// Records in `snapshot` the result of reading its file completely.
void note_snapshot_read(SurveyedSnapshot& snapshot, std::uint64_t store_id,
                        const Result<SnapshotHeader>& header);

}  // namespace cfsgate::store
