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
        const std::uint32_t id = take(in);
        const Basis basis = take(in) != 0 ? Basis::Majority : Basis::Forced;
        lineage.digest = take(in);
        append_epoch(lineage, {.id = id, .start = Version(version - 1), .basis = basis});
        note_change(lineage, Version(version), NodeId(1), true);
    }
    lineage.digest = take(in);
    return lineage;
}

Claim read_claim(std::istream& in) {
    Claim claim;
    claim.lineage = read_lineage(in);
    if (take(in) != 0) {
        claim.rank = {take(in), take(in), Version(take(in)), Version(take(in)), read_voters(in)};
    }
    claim.promise = {take(in), take(in)};
    claim.activity = {take(in) != 0, take(in) != 0};
    for (std::uint32_t count = take(in); count > 0; --count)
        claim.activity.witnesses.emplace(take(in));
    claim.electorate.voters = read_voters(in);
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
    std::map<NodeId, Promise> promises;
    for (const auto& [member, claim] : claims) {
        promises[member.node] = claim.promise;
        if (has_own_saves(claim.lineage, winner.lineage)) std::cout << ' ' << member.node.value();
    }
    print(verdict.rank);
    print(next_rank(verdict.rank, winner.electorate.voters, promises, kNewFounding));
    const TreeHead head = std::ranges::find(contenders, verdict.winner, &Contender::member)->head;
    const Activity& activity = verdict.activity;
    std::cout << " | " << head.version.value() + verdict.lineage.version_offset << " | "
              << activity.holds_locks << ' ' << activity.is_running;
    for (const NodeId node : activity.is_running ? std::set<NodeId>() : activity.witnesses)
        std::cout << ' ' << node.value();
    std::cout << '\n' << std::flush;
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
