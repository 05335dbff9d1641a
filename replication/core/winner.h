// SPDX-License-Identifier: Apache-2.0
// The rules that decide which replica wins a state sync.
//
// pmxcfs serves the state with the highest version. That choice stands unless another state is
// provably better:
// 1. A running majority beats any state that lacks one of its confirmed saves.
// 2. Otherwise the highest version wins, unless it is only behind a side that is at least as active.
// 3. Every node joins, and a loser's changes become a reported fork.
//
// The rules read only claims and corosync's votes, so all members reach the same result. The winner's
// state is served whole, locks included; nothing is merged automatically. tests/model/ compares the
// same rules with pmxcfs on all small histories, and checks these functions against them.
// docs/internals/epochs.md has the safety argument.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "replication/core/claim.h"
#include "store/model/inode.h"

namespace cfsgate::replication {

struct Contender {
    Member member;
    TreeHead head;
    const Claim* claim = nullptr;  ///< borrowed
};
using Contenders = std::vector<Contender>;

/// What all members adopt.
struct Verdict {
    Member winner;
    Lineage lineage;
    std::optional<Rank> rank;
    Activity activity;
};

/// Whether `one` has every change of `other` that a majority may have acknowledged, or the
/// administrator has overruled `other`.
bool may_replace(const Standing& one, const Standing& other);

/// `contenders` is not empty, and has no foreign state.
Verdict choose_winner(const Contenders& contenders);

/// The rank that a new epoch gives once it is established, without its versions. None if these
/// members cannot establish one. `founding` is used if the epoch starts a new one.
std::optional<Rank> next_rank(const std::optional<Rank>& rank, const Voters& voters,
                              const std::map<NodeId, Promise>& promises, std::uint64_t founding);

/// The votes of a ring that corosync calls quorate, including those of a QDevice.
struct VoteCount {
    std::uint32_t configured_total = 0;     ///< of this ring, by corosync.conf
    std::uint32_t configured_expected = 0;  ///< of all nodes, by corosync.conf
    std::uint32_t total = 0;                ///< as corosync counts them now
    std::uint32_t expected = 0;
    bool has_last_man_standing = false;
};
/// Returns Quorum or Forced.
Basis basis_of_quorum(const VoteCount& votes);

}  // namespace cfsgate::replication
