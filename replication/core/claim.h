// SPDX-License-Identifier: Apache-2.0
// What a member says about its state in a state sync, and whose state wins.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "replication/core/lineage.h"
#include "replication/core/view.h"
#include "store/model/inode.h"

namespace cfsgate::replication {

/// The part of corosync's configuration that defines a majority.
struct Electorate {
    std::uint64_t config_version = 0;
    std::uint64_t home = 0;  ///< a hash of the cluster's name
    Voters voters;
};
void put_electorate(ByteWriter& out, const Electorate& electorate);
Electorate take_electorate(ByteReader& in);

struct Claim {
    Lineage lineage;
    /// The highest epoch number that this node has recorded. 0: its store is new, or was restored.
    std::uint64_t promised = 0;
    std::string cluster_id;  ///< empty if the state has none, or is not worth protecting
    Electorate electorate;
    bool has_kept_quorum = false;  ///< since its last epoch began
    bool is_durable = false;
    bool wants_reports = false;  ///< it acknowledges changes when a majority has flushed them
};
using Claims = std::map<Member, Claim>;

std::string encode_claim(const Claim& claim);
/// Ignores trailing bytes, which a later version may add. Errors: BadMessage.
Result<Claim> decode_claim(std::string_view bytes);

struct Ranking {
    Member winner;
    std::set<Member>
        foreign;  ///< their states belong to another cluster, and must stay as they are
};
/// `heads` is not empty, and each of its members has a claim.
Ranking rank_states(const std::map<Member, TreeHead>& heads, const Claims& claims);

}  // namespace cfsgate::replication
