// SPDX-License-Identifier: Apache-2.0
#include "replication/core/lineage.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <ranges>
#include <utility>

namespace cfsgate::replication {
namespace {

constexpr std::size_t kEpochsMax = 256;
/// These stay even without a configuration change, and keep their whole tail.
constexpr std::size_t kRecentEpochs = 8;
constexpr std::size_t kTailRunsMax = 32;
constexpr std::size_t kOldTailRunsMax = 8;

void put_epoch(ByteWriter& out, const Epoch& epoch) {
    out.put(epoch.id);
    out.put(epoch.start.value());
    out.put(epoch.end.value());
    out.put(epoch.last_change.value());
    out.put(epoch.author.value());
    out.put(epoch.time);
    out.put(static_cast<std::uint8_t>(epoch.basis));
    out.put(static_cast<std::uint8_t>((epoch.is_established ? 1U : 0U) |
                                      (epoch.is_mixed ? 2U : 0U) |
                                      (epoch.has_moved_guest ? 4U : 0U)));
    out.put(static_cast<std::uint16_t>(epoch.tail.size()));
    for (const WriterRun& run : epoch.tail) {
        out.put(run.first.value());
        out.put(run.writer.value());
    }
}

Epoch take_epoch(ByteReader& in) {
    Epoch epoch;
    epoch.id = in.take<std::uint64_t>();
    epoch.start = Version(in.take<std::uint64_t>());
    epoch.end = Version(in.take<std::uint64_t>());
    epoch.last_change = Version(in.take<std::uint64_t>());
    epoch.author = NodeId(in.take<std::uint32_t>());
    epoch.time = in.take<std::uint32_t>();
    epoch.basis = take_basis(in);
    const auto flags = in.take<std::uint8_t>();
    epoch.is_established = (flags & 1U) != 0;
    epoch.is_mixed = (flags & 2U) != 0;
    epoch.has_moved_guest = (flags & 4U) != 0;
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        const Version first(in.take<std::uint64_t>());
        epoch.tail.push_back({first, NodeId(in.take<std::uint32_t>())});
    }
    return epoch;
}

std::optional<NodeId> writer_in_tail(const Epoch& epoch, Version version) {
    const auto next = std::ranges::upper_bound(epoch.tail, version, {}, &WriterRun::first);
    if (next == epoch.tail.begin()) return {};
    return std::prev(next)->writer;
}

/// Each node's changes arrive in its own order, so equal writers mean equal changes.
std::optional<Version> first_mismatch(const Epoch& one, const Epoch& other, Version upto) {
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

void keep_last_runs(std::vector<WriterRun>& tail, std::size_t count) {
    if (tail.size() > count)
        tail.erase(tail.begin(), tail.end() - static_cast<std::ptrdiff_t>(count));
}

/// 0 if unknown.
std::uint64_t digest_at(const Lineage& lineage, Version version) {
    const auto next = std::ranges::find_if(
        lineage.epochs, [&](const Epoch& epoch) { return epoch.last_change > version; });
    if (next == lineage.epochs.end()) return lineage.digest;
    return version != Version() && next->start >= version ? next->digest : 0;
}

/// An epoch with a majority's label can end before any other node has recorded it, so it counts only
/// once it is established. The others never are.
bool has_run_by_itself(const Epoch& epoch) {
    return epoch.is_established || (epoch.basis != Basis::None && epoch.basis != Basis::Majority);
}

/// Whether the lineage shows that the state has none of this epoch's changes.
bool excludes(const Lineage& lineage, const Epoch& epoch) {
    if (lineage.epochs.empty() || epoch.start < lineage.unrecorded) return false;
    return lineage.epochs.back().end <= epoch.start ||
           std::ranges::any_of(lineage.epochs, [&](const Epoch& other) {
               return other.start <= epoch.start && epoch.start < other.end;
           });
}

}  // namespace

Basis take_basis(ByteReader& in) {
    return std::min(static_cast<Basis>(in.take<std::uint8_t>()), Basis::Majority);
}

Version Lineage::last_change() const {
    Version last;
    for (const Epoch& epoch : epochs) last = std::max(last, epoch.last_change);
    return last;
}

void put_lineage(ByteWriter& out, const Lineage& lineage) {
    out.put(lineage.authority);
    out.put(lineage.home);
    out.put(static_cast<std::uint8_t>(lineage.is_emptied));
    out.put(lineage.unrecorded.value());
    out.put(static_cast<std::uint16_t>(lineage.epochs.size()));
    for (const Epoch& epoch : lineage.epochs) put_epoch(out, epoch);
}

Lineage take_lineage(ByteReader& in) {
    Lineage lineage;
    lineage.authority = in.take<std::uint64_t>();
    lineage.home = in.take<std::uint64_t>();
    lineage.is_emptied = in.take<std::uint8_t>() != 0;
    lineage.unrecorded = Version(in.take<std::uint64_t>());
    for (auto count = in.take<std::uint16_t>(); count > 0 && !in.failed(); --count) {
        lineage.epochs.push_back(take_epoch(in));
    }
    return lineage;
}

Lineage lineage_of_unknown_state(std::uint64_t id, Version version) {
    return {.unrecorded = version, .epochs = {{.id = id, .end = version, .last_change = version}}};
}

void append_epoch(Lineage& lineage, Epoch epoch) {
    auto& epochs = lineage.epochs;
    if (!epochs.empty() && epochs.back().start == epochs.back().end &&
        epochs.back().basis < Basis::Quorum) {
        epochs.pop_back();
    }
    epoch.end = epoch.start;
    epoch.digest = lineage.digest;
    if (epoch.is_mixed) lineage.unrecorded = epoch.start;
    epochs.push_back(std::move(epoch));
    if (epochs.size() <= kRecentEpochs) return;
    const auto aged = epochs.end() - kRecentEpochs - 1;
    keep_last_runs(aged->tail, kOldTailRunsMax);
    if (aged->last_change == Version()) epochs.erase(aged);
    if (epochs.size() > kEpochsMax) epochs.erase(epochs.begin());
}

void note_change(Lineage& lineage, Version version, NodeId writer, bool is_configuration) {
    Epoch& epoch = lineage.epochs.back();
    epoch.end = version;
    if (epoch.is_mixed) lineage.unrecorded = version;
    if (is_configuration) lineage.digest = 0;
    if (is_configuration && std::exchange(epoch.last_change, version) == Version())
        epoch.author = writer;
    if (!epoch.tail.empty() && epoch.tail.back().writer == writer) return;
    epoch.tail.push_back({version, writer});
    keep_last_runs(epoch.tail, kTailRunsMax);
}

bool share_an_epoch(const Lineage& one, const Lineage& other) {
    return std::ranges::find_first_of(one.epochs, other.epochs, {}, &Epoch::id, &Epoch::id) !=
           one.epochs.end();
}

Version common_version(const Lineage& one, const Lineage& other) {
    for (const Epoch& epoch : one.epochs | std::views::reverse) {
        const auto same = std::ranges::find(other.epochs, epoch.id, &Epoch::id);
        if (same == other.epochs.end()) continue;
        const Version end = std::min(epoch.end, same->end);
        const auto mismatch = first_mismatch(epoch, *same, end);
        return mismatch ? Version(mismatch->value() - 1) : end;
    }
    return {};
}

bool contains(const Lineage& one, const Lineage& other, Version version) {
    return common_version(one, other) >= version;
}

/// Only the configuration at the common version is a valid reference. An earlier one would hide that
/// `one` has undone a save which both states had.
bool has_own_saves(const Lineage& one, const Lineage& other) {
    const Version common = common_version(one, other);
    if (common >= one.last_change()) return false;
    return one.digest == 0 || (one.digest != other.digest && one.digest != digest_at(one, common) &&
                               one.digest != digest_at(other, common));
}

std::optional<Version> split_brain_since(const Lineage& loser, const Lineage& winner) {
    std::optional<Version> since;
    for (const Epoch& epoch : loser.epochs | std::views::reverse) {
        if (std::ranges::count(winner.epochs, epoch.id, &Epoch::id) > 0) break;
        if (epoch.start < epoch.end && has_run_by_itself(epoch) && excludes(winner, epoch))
            since = epoch.start;
    }
    return since;
}

bool has_changed_between(const Lineage& lineage, Version one, Version other) {
    return one != other && std::ranges::any_of(lineage.epochs, [&](const Epoch& epoch) {
               return epoch.last_change > std::min(one, other) &&
                      epoch.start < std::max(one, other);
           });
}

const Epoch* first_solitary_epoch(const Lineage& lineage) {
    const Epoch* first = nullptr;
    for (const Epoch& epoch : lineage.epochs | std::views::reverse) {
        if (epoch.basis >= Basis::Quorum || epoch.is_mixed || epoch.end <= lineage.unrecorded)
            break;
        if (epoch.start < epoch.end) first = &epoch;
    }
    return first;
}

}  // namespace cfsgate::replication
