// SPDX-License-Identifier: Apache-2.0
// Decides which changes of a fork conflict with the cluster's, and proposes the others.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/changeset/diff.h"
#include "store/changeset/plan.h"

namespace cfsgate::store {

struct MergeChoices {
    /// Paths, each with all below it. The longest one that matches decides.
    std::vector<std::string> take;  ///< from the fork
    std::vector<std::string> keep;  ///< as in the cluster
    bool credentials = false;       ///< overwrite and delete them without being named
    /// Paths whose state in the fork is an unconfirmed trial or its rollback. Each needs a choice.
    std::vector<std::string> on_trial = {};
    std::uint32_t displaced_at = 0;  ///< when the cluster's state replaced the fork
};

struct MergedPath {
    enum class Action : std::uint8_t { Apply, Keep, Conflict };

    std::string path;
    /// Since the ancestor: "unchanged", "created", "modified" or "deleted". For a guest also
    /// "moved" or "present". If the ancestor is unknown, "present" or "absent".
    std::string_view in_fork;
    std::string_view in_cluster;
    Action action = Action::Apply;
    std::string why = {};  ///< of a conflict
    /// The conflict comes from another path, and has to outlast the choice for that one.
    bool is_lasting = false;
};
std::string_view to_string(MergedPath::Action action);

/// A guest that each side may have started on another node.
struct DoubleGuest {
    std::uint32_t vmid = 0;
    std::string fork_node;
    std::string cluster_node;
};

struct ForkMerge {
    std::vector<MergedPath> paths;  ///< without those that are equal on both sides by now
    std::vector<DoubleGuest> double_guests;
    Plan plan;
};

ForkMerge merge_fork(const PathListing& cluster, const PathListing& fork,
                     const ChangedPaths& changes, const MergeChoices& choices,
                     const ClusterFacts& facts);
/// Keeps the cluster's version of everything, and so needs no content of the fork.
ForkMerge discard_fork(const PathListing& cluster, const ChangedPaths& changes);

}  // namespace cfsgate::store
