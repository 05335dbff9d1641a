// SPDX-License-Identifier: Apache-2.0
#include "replication/core/legacy_claim.h"

#include <algorithm>
#include <ranges>
#include <tuple>

namespace cfsgate::replication {
namespace {

constexpr std::size_t kLegacyWriterRunBytes = 12;

Epoch take_legacy_epoch(ByteReader& in) {
    Epoch epoch;
    epoch.id = in.take<std::uint64_t>();
    epoch.start = Version(in.take<std::uint64_t>());
    epoch.time = in.take<std::uint32_t>();
    epoch.basis = take_basis(in);
    const auto flags = in.take<std::uint8_t>();
    epoch.is_established = (flags & 1U) != 0;
    epoch.is_mixed = (flags & 2U) != 0;
    in.take_bytes(in.take<std::uint16_t>() * kLegacyWriterRunBytes);
    return epoch;
}

/// The first of the best.
template <class Key>
const Contender* best_contender(const Contenders& contenders, bool is_ranked, Key key) {
    const Contender* best = nullptr;
    for (const Contender& one : contenders) {
        if (one.claim->rank.has_value() != is_ranked) continue;
        if (best == nullptr || key(one) > key(*best)) best = &one;
    }
    return best;
}

bool is_accounted_for(const Lineage& unranked, const Lineage& ranked) {
    const bool began_empty =
        !unranked.epochs.empty() && unranked.epochs.front().start <= Version(1);
    return (began_empty || share_an_epoch(unranked, ranked)) &&
           std::ranges::none_of(unranked.epochs, &Epoch::is_mixed);
}

}  // namespace

/// It has no epochs, so that e0897f6 compares content and merges nothing automatically.
std::string encode_legacy_claim(const Claim& claim) {
    const Rank rank = claim.rank.value_or(Rank());
    ByteWriter out;
    out.put(claim.lineage.authority);
    out.put(rank.number);
    out.put(rank.sealed.value());
    out.put(static_cast<std::uint8_t>(claim.activity.is_running));
    out.put(claim.lineage.home);
    put_voters(out, rank.voters);
    out.put(std::uint64_t{0});  // abandoned_at
    out.put(std::uint16_t{0});  // abandoned nodes
    out.put(std::uint16_t{0});  // epochs
    out.put(claim.promise.number);
    out.put_sized(claim.cluster_id);
    put_electorate(out, claim.electorate);
    out.put(static_cast<std::uint8_t>(1U | (claim.is_durable ? 2U : 0U) |
                                      (claim.wants_reports ? 4U : 0U)));
    return out.take();
}

LegacyClaim take_legacy_standing(ByteReader& in) {
    LegacyClaim claim;
    Rank rank{kLegacyFounding};
    claim.lineage.authority = in.take<std::uint64_t>();
    rank.number = in.take<std::uint64_t>();
    rank.sealed = Version(in.take<std::uint64_t>());
    claim.has_had_quorum = in.take<std::uint8_t>() != 0;
    claim.lineage.home = in.take<std::uint64_t>();
    rank.voters = take_voters(in);
    if (rank.number != 0) claim.rank = rank;
    claim.abandoned_at = in.take<std::uint64_t>();
    claim.abandoned = take_nodes(in);
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        claim.lineage.epochs.push_back(take_legacy_epoch(in));
    }
    claim.promise = {kLegacyFounding, in.take<std::uint64_t>()};
    return claim;
}

Result<LegacyClaim> decode_legacy_claim(std::string_view bytes) {
    ByteReader in(bytes);
    LegacyClaim claim = take_legacy_standing(in);
    claim.cluster_id = in.take_bytes(in.take<std::uint32_t>());
    claim.electorate = take_electorate(in);
    const auto flags = in.take<std::uint8_t>();
    claim.has_kept_quorum = (flags & 1U) != 0;
    claim.is_durable = (flags & 2U) != 0;
    claim.wants_reports = (flags & 4U) != 0;
    if (in.failed()) return fail(Errno::BadMessage, "claim: truncated");
    return claim;
}

const Epoch* first_solitary_epoch(const LegacyClaim& claim, Version version) {
    const Epoch* first = nullptr;
    for (const Epoch& epoch : claim.lineage.epochs | std::views::reverse) {
        if (epoch.basis == Basis::Quorum || epoch.is_mixed || epoch.is_established) break;
        if (epoch.start < version) first = &epoch;
    }
    return first;
}

Member choose_legacy_winner(const Contenders& contenders, const LegacyClaims& claims) {
    const auto shared_version = [&](const Contender& one) {
        const Epoch* const solitary = first_solitary_epoch(claims.at(one.member), one.head.version);
        return solitary != nullptr ? solitary->start : one.head.version;
    };
    const Contender* const ranked = best_contender(contenders, true, [&](const Contender& one) {
        const LegacyClaim& claim = claims.at(one.member);
        const bool is_void = std::ranges::any_of(contenders, [&](const Contender& other) {
            return claim.abandoned.contains(other.member.node) && other.claim->rank &&
                   claims.at(other.member).abandoned_at != claim.abandoned_at;
        });
        return std::tuple(claim.lineage.authority,
                          is_void ? claim.abandoned_at : claim.rank->number, claim.rank->sealed,
                          claim.has_had_quorum, one.head.version, one.head.mtime,
                          claim.has_kept_quorum);
    });
    const Contender* const unranked = best_contender(contenders, false, [&](const Contender& one) {
        const LegacyClaim& claim = claims.at(one.member);
        return std::tuple(claim.lineage.authority, shared_version(one), one.head.version,
                          one.head.mtime, claim.has_kept_quorum, claim.lineage.epochs.size());
    });
    if (ranked == nullptr) return unranked->member;
    if (unranked == nullptr) return ranked->member;
    const Lineage& one = unranked->claim->lineage;
    const Lineage& other = ranked->claim->lineage;
    const bool unranked_wins =
        one.authority != other.authority
            ? one.authority > other.authority
            : !is_accounted_for(one, other) && shared_version(*unranked) > shared_version(*ranked);
    return unranked_wins ? unranked->member : ranked->member;
}

}  // namespace cfsgate::replication
