// SPDX-License-Identifier: Apache-2.0
#include "replication/core/claim.h"

namespace cfsgate::replication {

std::set<NodeId> take_nodes(ByteReader& in) {
    std::set<NodeId> nodes;
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count)
        nodes.emplace(in.take<std::uint32_t>());
    return nodes;
}

bool is_majority_of(const Voters& voters, const std::set<NodeId>& nodes) {
    std::uint64_t all = 0;
    std::uint64_t present = 0;
    for (const auto& [node, votes] : voters) {
        all += votes;
        if (nodes.contains(node)) present += votes;
    }
    return 2 * present > all;
}

void put_voters(ByteWriter& out, const Voters& voters) {
    out.put(static_cast<std::uint16_t>(voters.size()));
    for (const auto& [node, votes] : voters) {
        out.put(node.value());
        out.put(votes);
    }
}

Voters take_voters(ByteReader& in) {
    Voters voters;
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        const NodeId node(in.take<std::uint32_t>());
        voters[node] = in.take<std::uint32_t>();
    }
    return voters;
}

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

void Standing::note_change(Version version, NodeId writer, bool is_configuration) {
    replication::note_change(lineage, version, writer, is_configuration);
    if (is_configuration && rank && lineage.epochs.back().is_established)
        rank->protected_change = version;
}

void put_standing(ByteWriter& out, const Standing& standing) {
    put_lineage(out, standing.lineage);
    out.put(standing.promise.founding);
    out.put(standing.promise.number);
    out.put(std::uint16_t{0});  // nodes
    out.put(static_cast<std::uint8_t>(standing.rank.has_value()));
    if (standing.rank) {
        out.put(standing.rank->founding);
        out.put(standing.rank->number);
        out.put(standing.rank->sealed.value());
        out.put(standing.rank->protected_change.value());
        put_voters(out, standing.rank->voters);
    }
    out.put(standing.lineage.version_offset);
    out.put(standing.lineage.digest);
    for (const Epoch& epoch : standing.lineage.epochs) out.put(epoch.digest);
}

Standing take_standing(ByteReader& in) {
    Standing standing = take_standing_2(in);
    standing.lineage.version_offset = in.take<std::uint64_t>();
    standing.lineage.digest = in.take<std::uint64_t>();
    for (Epoch& epoch : standing.lineage.epochs) epoch.digest = in.take<std::uint64_t>();
    return standing;
}

Standing take_standing_2(ByteReader& in) {
    Standing standing;
    standing.lineage = take_lineage(in);
    standing.promise.founding = in.take<std::uint64_t>();
    standing.promise.number = in.take<std::uint64_t>();
    take_nodes(in);  // the winners that a node of 0.2 stayed out for
    if (in.take<std::uint8_t>() == 0) return standing;
    Rank& rank = standing.rank.emplace();
    rank.founding = in.take<std::uint64_t>();
    rank.number = in.take<std::uint64_t>();
    rank.sealed = Version(in.take<std::uint64_t>());
    rank.protected_change = Version(in.take<std::uint64_t>());
    rank.voters = take_voters(in);
    return standing;
}

std::string encode_claim(const Claim& claim) {
    ByteWriter out;
    put_standing(out, claim);
    out.put(static_cast<std::uint16_t>(claim.activity.witnesses.size()));
    for (const NodeId node : claim.activity.witnesses) out.put(node.value());
    out.put_sized(claim.cluster_id);
    put_electorate(out, claim.electorate);
    out.put(static_cast<std::uint8_t>(
        (claim.activity.holds_locks ? 1U : 0U) | (claim.is_durable ? 2U : 0U) |
        (claim.wants_reports ? 4U : 0U) | (claim.activity.is_running ? 8U : 0U) |
        (claim.activity.has_served ? 16U : 0U)));
    return out.take();
}

Result<Claim> decode_claim(std::string_view bytes) {
    ByteReader in(bytes);
    Claim claim{take_standing(in)};
    claim.activity.witnesses = take_nodes(in);
    claim.cluster_id = in.take_bytes(in.take<std::uint32_t>());
    claim.electorate = take_electorate(in);
    const auto flags = in.take<std::uint8_t>();
    claim.activity.holds_locks = (flags & 1U) != 0;
    claim.is_durable = (flags & 2U) != 0;
    claim.wants_reports = (flags & 4U) != 0;
    claim.activity.is_running = (flags & 8U) != 0;
    claim.activity.has_served = (flags & 16U) != 0;
    if (in.failed()) return fail(Errno::BadMessage, "claim: truncated");
    return claim;
}

}  // namespace cfsgate::replication
