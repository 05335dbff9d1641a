// SPDX-License-Identifier: Apache-2.0
// Counts votes as corosync's votequorum does.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"

namespace cfsgate::clients {

struct VoteCount {
    std::uint64_t expected = 0;
    std::uint64_t present = 0;
    bool is_quorate = false;
    std::vector<std::string> missing;  ///< the disconnected nodes that have votes
};

/// Counts the connected nodes and the QDevice under `state.configuration`. Ignores forced quorum
/// and last_man_standing, whose lowered expectations do not survive a reload.
VoteCount count_votes(const ClusterState& state);

/// Whether this node is quorate although the votes present do not suffice.
bool has_forced_quorum(const ClusterState& state);

}  // namespace cfsgate::clients
