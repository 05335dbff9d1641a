// SPDX-License-Identifier: Apache-2.0
// The conclusions that members of the configuration group draw from each other's indexes. WIRE.md, "State sync".
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replication/core/legacy_claim.h"
#include "replication/core/reconciliation.h"
#include "replication/core/view.h"
#include "store/base/result.h"
#include "store/model/index.h"
#include "store/model/inode.h"

namespace cfsgate::replication {

struct SyncDecision {
    Member leader;
    std::set<Member> synced;        ///< those whose index is the leader's, to the byte
    std::vector<InodeNumber> send;  ///< ascending: what some member lacks or has otherwise
    /// Those whose index makes no sense, and why. They count for nothing.
    std::map<Member, std::string> left_out;
    std::set<Member> foreign;  ///< their states belong to another cluster
    /// The synced member whose lineage and activity all adopt. None if only older ones are synced.
    std::optional<Verdict> heir;
    std::optional<Rank> rank;  ///< that all adopt
    enum class Rule : std::uint8_t { Version, Legacy, Ranked } rule = Rule::Version;

    bool excludes(const Member& member) const {
        return left_out.contains(member) || foreign.contains(member);
    }
};

/// Every member's encoded index. The claims decide if all have sent one, else the version.
/// Errors: BadMessage where none makes sense.
Result<SyncDecision> decide_sync(const std::map<Member, std::string>& indexes,
                                 const Claims& claims = {}, const LegacyClaims& legacy = {});

/// An index as its header and its entries.
Items items_of_index(std::string_view index);
/// The reverse. Other items give an invalid index.
std::string index_of_items(const Items& items);

/// The body of an Update message. The sender's store says what the entry holds.
std::string encode_update(const Entry& entry);
/// Errors: BadMessage where lengths or type are wrong.
Result<Entry> decode_update(std::string_view body);

}  // namespace cfsgate::replication
