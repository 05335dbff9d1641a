// SPDX-License-Identifier: Apache-2.0
// The claims and the ranking of release e0897f6, for a rolling upgrade from it or from 129cd1c5.
//
// Those releases treat a member without this claim as pmxcfs, and with `ack = majority` they then
// refuse all saves. Every member therefore sends it too. If all have sent it, but not all a current
// one, they must choose the winner exactly as e0897f6 does. Do not improve these rules.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "replication/core/winner.h"

namespace cfsgate::replication {

/// All epochs that e0897f6 has numbered, or has helped to establish.
inline constexpr std::uint64_t kLegacyFounding = 1;

/// Its epochs have no end and no configuration changes, and its rank protects none.
struct LegacyClaim : Claim {
    bool has_had_quorum = false;   ///< since its last established epoch
    bool has_kept_quorum = false;  ///< since its last epoch began
    /// Nodes that were removed without the consent of a majority, and the epoch number before that.
    std::set<NodeId> abandoned = {};
    std::uint64_t abandoned_at = 0;
};
using LegacyClaims = std::map<Member, LegacyClaim>;

std::string encode_legacy_claim(const Claim& claim);
/// Errors: BadMessage.
Result<LegacyClaim> decode_legacy_claim(std::string_view bytes);
/// The lineage, rank and promise, as a claim and the file format 1 begin with them.
LegacyClaim take_legacy_standing(ByteReader& in);

/// The epoch since which the state has been changed only in local mode or under forced quorum.
const Epoch* first_solitary_epoch(const LegacyClaim& claim, Version version);
/// `contenders` is not empty, and each has an entry in `claims`.
Member choose_legacy_winner(const Contenders& contenders, const LegacyClaims& claims);

}  // namespace cfsgate::replication
