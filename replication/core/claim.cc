// SPDX-License-Identifier: Apache-2.0
#include "replication/core/claim.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <vector>

namespace cfsgate::replication {
namespace {

constexpr Version kEmptyTree(1);

struct Candidate {
    Member member;
    TreeHead head;
    const Claim* claim;

    const Lineage& lineage() const { return claim->lineage; }
    /// Without the changes made in local mode or under forced quorum.
    Version shared_version() const {
        const LineageEpoch* const solitary = first_solitary_epoch({lineage(), head.version});
        return solitary != nullptr ? solitary->start : head.version;
    }
};
using Candidates = std::vector<Candidate>;

/// The first of the best.
template <class Key>
const Candidate* best_candidate(const Candidates& candidates, bool is_ranked, Key key) {
    const Candidate* best = nullptr;
    for (const Candidate& candidate : candidates) {
        if ((candidate.lineage().number != 0) != is_ranked) continue;
        if (best == nullptr || key(candidate) > key(*best)) best = &candidate;
    }
    return best;
}

/// Epochs that a node established after removing others count for nothing against those.
bool meets_abandoned_node(const Lineage& lineage, const Candidates& candidates) {
    return std::ranges::any_of(candidates, [&](const Candidate& other) {
        return lineage.abandoned.contains(other.member.node) && other.lineage().number != 0 &&
               other.lineage().abandoned_at != lineage.abandoned_at;
    });
}

/// A state without rank has come from pmxcfs, an older cfsgate or a restore.
bool beats_ranked(const Candidate& unranked, const Candidate& ranked) {
    const Lineage& lineage = unranked.lineage();
    if (lineage.authority != ranked.lineage().authority) {
        return lineage.authority > ranked.lineage().authority;
    }
    const bool began_empty = !lineage.epochs.empty() && lineage.epochs.front().start <= kEmptyTree;
    const bool is_accounted_for = (began_empty || share_an_epoch(lineage, ranked.lineage())) &&
                                  std::ranges::none_of(lineage.epochs, &LineageEpoch::is_mixed);
    return !is_accounted_for && unranked.shared_version() > ranked.shared_version();
}

Member choose_winner(const Candidates& candidates) {
    const Candidate* const ranked = best_candidate(candidates, true, [&](const Candidate& one) {
        const Lineage& lineage = one.lineage();
        const bool is_void = meets_abandoned_node(lineage, candidates);
        return std::tuple(lineage.authority, is_void ? lineage.abandoned_at : lineage.number,
                          lineage.confirmed, lineage.has_had_quorum, one.head.version,
                          one.head.mtime, one.claim->has_kept_quorum);
    });
    const Candidate* const unranked = best_candidate(candidates, false, [](const Candidate& one) {
        return std::tuple(one.lineage().authority, one.shared_version(), one.head.version,
                          one.head.mtime, one.claim->has_kept_quorum, one.lineage().epochs.size());
    });
    if (ranked == nullptr) return unranked->member;
    return unranked != nullptr && beats_ranked(*unranked, *ranked) ? unranked->member
                                                                   : ranked->member;
}

/// The ID of most members. In a tie, that of a state which has served under this cluster's name.
std::string prevailing_cluster_id(const Candidates& candidates) {
    std::string best;
    std::tuple<std::size_t, bool, Version> best_key;
    for (const Candidate& one : candidates) {
        const std::string& id = one.claim->cluster_id;
        if (id.empty()) continue;
        const auto count = std::ranges::count_if(
            candidates, [&](const Candidate& other) { return other.claim->cluster_id == id; });
        const std::tuple key(static_cast<std::size_t>(count),
                             one.lineage().home == one.claim->electorate.home, one.head.version);
        if (key > best_key) std::tie(best, best_key) = std::tie(id, key);
    }
    return best;
}

bool is_foreign(const Candidate& one, const std::string& id, const Candidates& candidates) {
    if (one.claim->cluster_id.empty() || one.claim->cluster_id == id) return false;
    const Lineage& lineage = one.lineage();
    return std::ranges::none_of(candidates, [&](const Candidate& other) {
        if (other.claim->cluster_id != id) return false;
        // The administrator has just chosen one of the two states, or the ID was regenerated.
        return (lineage.number == 0 && lineage.authority > other.lineage().authority) ||
               (other.lineage().number == 0 && other.lineage().authority > lineage.authority) ||
               share_an_epoch(lineage, other.lineage());
    });
}

}  // namespace

void put_electorate(ByteWriter& out, const Electorate& electorate) {
    out.put(electorate.config_version);
    out.put(electorate.home);
    put_voters(out, electorate.voters);
}

Electorate take_electorate(ByteReader& in) {
    Electorate electorate;
    electorate.config_version = in.take<std::uint64_t>();
    electorate.home = in.take<std::uint64_t>();
    electorate.voters = take_voters(in);
    return electorate;
}

std::string encode_claim(const Claim& claim) {
    ByteWriter out;
    put_lineage(out, claim.lineage);
    out.put(claim.promised);
    out.put_sized(claim.cluster_id);
    put_electorate(out, claim.electorate);
    out.put(static_cast<std::uint8_t>((claim.has_kept_quorum ? 1U : 0U) |
                                      (claim.is_durable ? 2U : 0U) |
                                      (claim.wants_reports ? 4U : 0U)));
    return out.take();
}

Result<Claim> decode_claim(std::string_view bytes) {
    ByteReader in(bytes);
    Claim claim;
    claim.lineage = take_lineage(in);
    claim.promised = in.take<std::uint64_t>();
    claim.cluster_id = in.take_bytes(in.take<std::uint32_t>());
    claim.electorate = take_electorate(in);
    const auto flags = in.take<std::uint8_t>();
    claim.has_kept_quorum = (flags & 1U) != 0;
    claim.is_durable = (flags & 2U) != 0;
    claim.wants_reports = (flags & 4U) != 0;
    if (in.failed()) return fail(Errno::BadMessage, "claim: truncated");
    return claim;
}

Ranking rank_states(const std::map<Member, TreeHead>& heads, const Claims& claims) {
    Candidates candidates;
    for (const auto& [member, head] : heads)
        candidates.push_back({member, head, &claims.at(member)});
    const std::string id = prevailing_cluster_id(candidates);
    Ranking ranking;
    for (const Candidate& one : candidates) {
        if (is_foreign(one, id, candidates)) ranking.foreign.insert(one.member);
    }
    std::erase_if(candidates,
                  [&](const Candidate& one) { return ranking.foreign.contains(one.member); });
    ranking.winner = choose_winner(candidates);
    return ranking;
}

}  // namespace cfsgate::replication
