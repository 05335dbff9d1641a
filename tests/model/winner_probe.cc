// SPDX-License-Identifier: Apache-2.0
// Reads the claims of one state sync from each line, and prints what winner.h decides. probe.py
// describes the numbers on both lines.
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "replication/core/winner.h"

namespace cfsgate::replication {
namespace {

constexpr std::uint64_t kNewFounding = 9999;

std::uint32_t take(std::istream& in) {
    std::uint32_t number = 0;
    in >> number;
    return number;
}

Voters read_voters(std::istream& in) {
    Voters voters;
    for (std::uint32_t node = 1, count = take(in); node <= count; ++node) {
        voters[NodeId(node)] = take(in);
    }
    return voters;
}

/// Each change has an epoch of its own, and its position is its version.
Lineage read_lineage(std::istream& in) {
    Lineage lineage;
    lineage.authority = take(in);
    lineage.is_emptied = take(in) != 0;
    for (std::uint32_t version = 1, count = take(in); version <= count; ++version) {
        append_epoch(
            lineage,
            {.id = take(in), .start = Version(version - 1), .basis = static_cast<Basis>(take(in))});
        note_change(lineage, Version(version), NodeId(1), true);
    }
    return lineage;
}

Claim read_claim(std::istream& in) {
    Claim claim;
    claim.lineage = read_lineage(in);
    if (take(in) != 0) {
        claim.rank = {take(in), take(in), Version(take(in)), Version(take(in)), read_voters(in)};
    }
    claim.promise = {take(in), take(in)};
    claim.serving = {static_cast<Basis>(take(in)), take(in) != 0};
    claim.electorate.voters = read_voters(in);
    for (std::uint32_t count = take(in); count > 0; --count) claim.waits_for.emplace(take(in));
    return decode_claim(encode_claim(claim)).value();
}

void print(const std::optional<Rank>& rank) {
    std::cout << " |";
    if (!rank) return;
    std::cout << ' ' << rank->founding << ' ' << rank->number << ' ' << rank->sealed.value() << ' '
              << rank->protected_change.value() << ' ' << rank->voters.size();
    for (const auto& [node, votes] : rank->voters) std::cout << ' ' << votes;
}

void decide(std::istream& in) {
    Claims claims;
    Contenders contenders;
    for (std::uint32_t count = take(in); count > 0; --count) {
        Contender one{{NodeId(take(in)), 1}, {}};
        one.head.version = Version(take(in));
        one.head.mtime = take(in);
        one.claim = &(claims[one.member] = read_claim(in));
        contenders.push_back(one);
    }
    const Verdict verdict = choose_winner(contenders);
    const Claim& winner = claims.at(verdict.winner);
    std::cout << verdict.winner.node.value() << " |";
    for (const Member& member : verdict.staying_out) std::cout << ' ' << member.node.value();
    std::cout << " |";
    std::map<NodeId, Promise> promises;
    for (const auto& [member, claim] : claims) {
        if (verdict.staying_out.contains(member)) continue;
        promises[member.node] = claim.promise;
        if (is_fork(claim.lineage, winner.lineage)) std::cout << ' ' << member.node.value();
    }
    print(verdict.rank);
    print(next_rank(verdict.rank, winner.electorate.voters, promises, kNewFounding));
    std::cout << " | " << static_cast<int>(verdict.serving.basis) << ' '
              << verdict.serving.holds_locks << '\n'
              << std::flush;
}

}  // namespace
}  // namespace cfsgate::replication

int main() {  // NOLINT(bugprone-exception-escape): the test shows the message
    for (std::string line; std::getline(std::cin, line);) {
        std::istringstream in(line);
        in.exceptions(std::ios::failbit);
        cfsgate::replication::decide(in);
    }
}
