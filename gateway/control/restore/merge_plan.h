// SPDX-License-Identifier: Apache-2.0
// What `cfsgate merge` does with each path of a fork.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/lineage/three_way.h"

namespace cfsgate::gateway::daemon {

struct MergeChoices {
    /// Paths, each with all below it. The longest one that matches decides.
    std::vector<std::string> take;  ///< from the fork
    std::vector<std::string> keep;  ///< as in the cluster
    bool credentials = false;       ///< overwrite and delete them without being named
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

/// A guest that each side has on another node.
struct DoubleGuest {
    std::uint32_t vmid = 0;
    std::string fork_node;
    std::string cluster_node;
};

struct MergePlan {
    std::vector<MergedPath> paths;  ///< without those that are equal on both sides by now
    std::vector<DoubleGuest> double_guests;
    std::vector<Operation> operations;
};

/// `is_purged`: whether the fork's content of an entry is no longer known.
Result<MergePlan> plan_fork_merge(const store::ReadView& cluster, const store::ReadView& fork,
                                  const replication::ChangedPaths& changes,
                                  const MergeChoices& choices,
                                  const std::function<bool(const Inode&)>& is_purged);

}  // namespace cfsgate::gateway::daemon
