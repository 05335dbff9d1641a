// SPDX-License-Identifier: Apache-2.0
// The one decision on how a tree is obtained from the files of a state directory. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "store/recovery/leftover_plan.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {

/// Whether a tree that may lack acknowledged changes is acceptable.
enum class Loss : std::uint8_t {
    Refuse,
    /// Only if a trusted tree.mdb has every record that is still readable.
    AcceptAfterTrustedTree,
    Accept,
};

struct RecoveryGoal {
    Loss loss = Loss::Refuse;
    /// The tree after exactly this record, without using tree.mdb. None: the newest tree.
    std::optional<Sequence> upto = {};
    /// Compares even a trusted tree.mdb with a rebuild.
    bool verify_tree = false;
    /// Ignores snapshots that an administrator can delete.
    bool automatic_only = false;
};

enum class BaseKind : std::uint8_t { EmptyTree, Snapshot, TreeFile };

/// A base and the records to replay on it.
struct RecoveryRoute {
    BaseKind base = BaseKind::EmptyTree;
    std::size_t snapshot = 0;  ///< index into Survey::snapshots
    Sequence after = {};       ///< the last record in the base
    Sequence upto = {};        ///< the last record to replay

    friend bool operator==(const RecoveryRoute&, const RecoveryRoute&) = default;
};

struct PossibleLoss {
    Sequence last_known;           ///< the last record that any file mentions
    bool records = false;          ///< the route ends before that record
    bool open_end = false;         ///< unknown records may have followed it
    bool unverified_tree = false;  ///< the base is a tree.mdb that nothing confirms

    bool any() const { return records || open_end || unverified_tree; }
};

enum class Refusal : std::uint8_t { AmbiguousFiles, NoBase, WouldLoseData };

struct RecoveryPlan {
    std::optional<Refusal> refusal;  ///< if set, the route must not be used
    RecoveryRoute route;
    PossibleLoss loss;
    LeftoverPlan leftovers;

    /// The best route without tree.mdb; none if there is none, or a trusted tree.mdb suffices.
    std::optional<RecoveryRoute> rebuild;
    Sequence end;  ///< the last record in the journal or in a verified automatic snapshot
    /// A defect in tree.mdb matters. It does not after a power failure if the rest is intact.
    bool needs_tree_file = true;
    /// Both routes end at the same record, and SurveyedTree::matches_rebuild would decide.
    bool wants_comparison = false;
};

RecoveryPlan plan_recovery(const Survey& survey, const RecoveryGoal& goal);

/// The route that starts from tree.mdb, whether or not it is the best.
std::optional<RecoveryRoute> tree_file_route(const Survey& survey);

}  // namespace cfsgate::store
