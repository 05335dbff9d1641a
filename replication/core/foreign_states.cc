// SPDX-License-Identifier: Apache-2.0
#include "replication/core/foreign_states.h"

#include <algorithm>
#include <string>
#include <tuple>

namespace cfsgate::replication {
namespace {

/// The ID of most members. In a tie, that of a state which has served under this cluster's name.
std::string prevailing_cluster_id(const Contenders& contenders) {
    std::string best;
    std::tuple<std::size_t, bool, Version> best_key;
    for (const Contender& one : contenders) {
        const std::string& id = one.claim->cluster_id;
        if (id.empty()) continue;
        const auto count = std::ranges::count_if(
            contenders, [&](const Contender& other) { return other.claim->cluster_id == id; });
        const std::tuple key(static_cast<std::size_t>(count),
                             one.claim->lineage.home == one.claim->electorate.home,
                             one.head.version);
        if (key > best_key) std::tie(best, best_key) = std::tie(id, key);
    }
    return best;
}

bool is_foreign(const Claim& claim, const std::string& id, const Contenders& contenders) {
    if (claim.cluster_id.empty() || claim.cluster_id == id) return false;
    return std::ranges::none_of(contenders, [&](const Contender& contender) {
        const Claim& other = *contender.claim;
        if (other.cluster_id != id) return false;
        // The administrator has just chosen one of the two states, or the ID was regenerated.
        return (!claim.rank && claim.lineage.authority > other.lineage.authority) ||
               (!other.rank && other.lineage.authority > claim.lineage.authority) ||
               share_an_epoch(claim.lineage, other.lineage);
    });
}

}  // namespace

std::set<Member> set_foreign_states_aside(Contenders& contenders) {
    const std::string id = prevailing_cluster_id(contenders);
    std::set<Member> foreign;
    for (const Contender& one : contenders) {
        if (is_foreign(*one.claim, id, contenders)) foreign.insert(one.member);
    }
    std::erase_if(contenders, [&](const Contender& one) { return foreign.contains(one.member); });
    return foreign;
}

}  // namespace cfsgate::replication
