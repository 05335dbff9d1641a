// SPDX-License-Identifier: Apache-2.0
// The rules that decide which replica wins a state sync, and what becomes of the others.
//
// They read only claims and corosync's votes, so all members reach the same result. The winner's
// state is served whole, locks included; nothing is merged automatically. tests/model/ checks the
// same rules on all small histories, and plays its stories against these functions.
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

struct Verdict {
    Member winner;
    std::set<Member> staying_out = {};  ///< the winner may not replace their states
    std::optional<Rank> rank = {};      ///< that the others have afterwards
    Serving serving = {};               ///< likewise
};

/// Rule 1: nothing is silent. Whether a replaced state is to be kept and reported, unless its
/// configuration equals the winner's. Missing evidence counts as a fork.
bool is_fork(const Lineage& loser, const Lineage& winner);

/// Rule 2: protection. Whether `one` has every change of `other` that a majority may have
/// acknowledged, or the administrator has overruled `other`.
bool may_replace(const Standing& one, const Standing& other);

/// Rules 3 and 4: the choice, and who stays out. `contenders` is not empty, and has no foreign state.
Verdict choose_winner(const Contenders& contenders);

/// Rule 5: foundings. The rank that a new epoch gives once it is established, without its versions.
/// None if these members cannot establish one. `founding` is used if the epoch starts a new one.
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
/// Rule 6: quorum is corosync's. Returns Quorum or Forced.
Basis basis_of_quorum(const VoteCount& votes);

}  // namespace cfsgate::replication
