// SPDX-License-Identifier: Apache-2.0
#include "replication/core/lineage.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cfsgate::replication {
namespace {

constexpr std::size_t kEpochsMax = 64;
constexpr std::size_t kEpochsWithTail = 8;
constexpr std::size_t kTailRunsMax = 32;

void put_lineage_epoch(ByteWriter& out, const LineageEpoch& epoch) {
    out.put(epoch.id);
    out.put(epoch.start.value());
    out.put(epoch.time);
    out.put(static_cast<std::uint8_t>(epoch.basis));
    out.put(static_cast<std::uint8_t>((epoch.is_established ? 1U : 0U) |
                                      (epoch.is_mixed ? 2U : 0U) |
                                      (epoch.follows_outage ? 4U : 0U)));
    out.put(static_cast<std::uint16_t>(epoch.tail.size()));
    for (const WriterRun& run : epoch.tail) {
        out.put(run.first.value());
        out.put(run.writer.value());
    }
}

LineageEpoch take_lineage_epoch(ByteReader& in) {
    LineageEpoch epoch;
    epoch.id = in.take<std::uint64_t>();
    epoch.start = Version(in.take<std::uint64_t>());
    epoch.time = in.take<std::uint32_t>();
    epoch.basis = std::min(static_cast<Basis>(in.take<std::uint8_t>()), Basis::Quorum);
    const auto flags = in.take<std::uint8_t>();
    epoch.is_established = (flags & 1U) != 0;
    epoch.is_mixed = (flags & 2U) != 0;
    epoch.follows_outage = (flags & 4U) != 0;
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        const Version first(in.take<std::uint64_t>());
        epoch.tail.push_back({first, NodeId(in.take<std::uint32_t>())});
    }
    return epoch;
}

Version end_of_epoch(LineageTip tip, std::size_t index) {
    const auto& epochs = tip.lineage.epochs;
    return index + 1 < epochs.size() ? epochs[index + 1].start : tip.version;
}

std::optional<NodeId> writer_in_tail(const LineageEpoch& epoch, Version version) {
    const auto next = std::ranges::upper_bound(epoch.tail, version, {}, &WriterRun::first);
    if (next == epoch.tail.begin()) return {};
    return std::prev(next)->writer;
}

/// Each node's changes arrive in its own order, so equal writers mean equal changes.
std::optional<Version> first_mismatch(const LineageEpoch& one, const LineageEpoch& other,
                                      Version upto) {
    std::optional<Version> first;
    for (const auto* const tail : {&one.tail, &other.tail}) {
        for (const WriterRun& run : *tail) {
            const auto writer = writer_in_tail(one, run.first);
            const auto other_writer = writer_in_tail(other, run.first);
            if (run.first > upto || !writer || !other_writer || writer == other_writer) continue;
            first = std::min(first.value_or(run.first), run.first);
        }
    }
    return first;
}

bool is_solitary(const LineageEpoch& epoch) {
    return epoch.basis != Basis::Quorum && !epoch.is_mixed && !epoch.is_established;
}

}  // namespace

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

void put_lineage(ByteWriter& out, const Lineage& lineage) {
    out.put(lineage.authority);
    out.put(lineage.number);
    out.put(lineage.confirmed.value());
    out.put(static_cast<std::uint8_t>(lineage.has_had_quorum));
    out.put(lineage.home);
    put_voters(out, lineage.voters);
    out.put(lineage.abandoned_at);
    out.put(static_cast<std::uint16_t>(lineage.abandoned.size()));
    for (const NodeId node : lineage.abandoned) out.put(node.value());
    out.put(static_cast<std::uint16_t>(lineage.epochs.size()));
    for (const LineageEpoch& epoch : lineage.epochs) put_lineage_epoch(out, epoch);
}

Lineage take_lineage(ByteReader& in) {
    Lineage lineage;
    lineage.authority = in.take<std::uint64_t>();
    lineage.number = in.take<std::uint64_t>();
    lineage.confirmed = Version(in.take<std::uint64_t>());
    lineage.has_had_quorum = in.take<std::uint8_t>() != 0;
    lineage.home = in.take<std::uint64_t>();
    lineage.voters = take_voters(in);
    lineage.abandoned_at = in.take<std::uint64_t>();
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        lineage.abandoned.emplace(in.take<std::uint32_t>());
    }
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        lineage.epochs.push_back(take_lineage_epoch(in));
    }
    return lineage;
}

void append_epoch(Lineage& lineage, LineageEpoch epoch) {
    auto& epochs = lineage.epochs;
    if (!epochs.empty() && epochs.back().start == epoch.start && is_solitary(epochs.back())) {
        epoch.follows_outage = epoch.follows_outage || epochs.back().follows_outage;
        epochs.pop_back();
    }
    if (epoch.is_mixed) {
        // Older members continue without recording it, so a rank would not tell who is ahead.
        lineage.number = 0;
        lineage.confirmed = {};
    }
    const Basis basis = std::exchange(epoch.basis, Basis::None);
    epochs.push_back(std::move(epoch));
    raise_basis(lineage, basis);
    if (epochs.size() > kEpochsMax) epochs.erase(epochs.begin());
    if (epochs.size() > kEpochsWithTail) epochs[epochs.size() - kEpochsWithTail - 1].tail.clear();
}

bool raise_basis(Lineage& lineage, Basis basis) {
    LineageEpoch& epoch = lineage.epochs.back();
    if (basis <= epoch.basis) return false;
    epoch.basis = basis;
    if (basis == Basis::Quorum && !epoch.is_established) lineage.has_had_quorum = true;
    return true;
}

void note_writer(Lineage& lineage, Version version, NodeId writer) {
    auto& tail = lineage.epochs.back().tail;
    if (!tail.empty() && tail.back().writer == writer) return;
    if (tail.size() >= kTailRunsMax) tail.erase(tail.begin());
    tail.push_back({version, writer});
}

bool share_an_epoch(const Lineage& one, const Lineage& other) {
    return std::ranges::find_first_of(one.epochs, other.epochs, {}, &LineageEpoch::id,
                                      &LineageEpoch::id) != one.epochs.end();
}

std::optional<Version> common_version(LineageTip one, LineageTip other) {
    std::optional<Version> common;
    const auto& others = other.lineage.epochs;
    for (std::size_t i = 0; i < one.lineage.epochs.size(); ++i) {
        const LineageEpoch& epoch = one.lineage.epochs[i];
        const auto same = std::ranges::find(others, epoch.id, &LineageEpoch::id);
        if (same == others.end()) continue;
        const Version end = end_of_epoch(one, i);
        const Version other_end =
            end_of_epoch(other, static_cast<std::size_t>(same - others.begin()));
        common = std::min(end, other_end);
        if (const auto mismatch = first_mismatch(epoch, *same, *common)) {
            return Version(mismatch->value() - 1);
        }
        if (end != other_end) break;
    }
    return common;
}

std::optional<Version> recorded_since(const Lineage& one, const Lineage& other) {
    if (one.epochs.empty() || other.epochs.empty()) return {};
    return std::max(one.epochs.front().start, other.epochs.front().start);
}

const LineageEpoch* first_solitary_epoch(LineageTip tip) {
    const LineageEpoch* first = nullptr;
    const auto& epochs = tip.lineage.epochs;
    for (auto epoch = epochs.rbegin(); epoch != epochs.rend() && is_solitary(*epoch); ++epoch) {
        if (epoch->start < tip.version) first = &*epoch;
    }
    return first;
}

}  // namespace cfsgate::replication
