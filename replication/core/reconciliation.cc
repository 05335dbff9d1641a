// SPDX-License-Identifier: Apache-2.0
// Message:   u8 step | body
// Summary:   u32 number of items | SHA-256 of the items
// Checksums: 16 u64 for each open range
// Items:     u8 1 in the last message | the packed items
#include "replication/core/reconciliation.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "replication/core/packing.h"
#include "store/base/bytes.h"
#include "store/base/check.h"
#include "store/base/fnv1a.h"
#include "store/model/digest.h"

namespace cfsgate::replication {
namespace {

constexpr unsigned kBitsPerStep = 4;
constexpr std::uint64_t kFanOut = 1U << kBitsPerStep;
/// A range is not divided further when it has about this many items.
constexpr std::uint64_t kLeafItems = 4;
/// These two keep a message at about 512 KiB, which libcpg does not have to fragment.
constexpr unsigned kDepthMax = 4;
constexpr std::size_t kItemMessageBytes = 512U << 10;
constexpr std::size_t kSummaryBytes = 4 + sizeof(Digest);

/// FNV-1a with the finalizer of SplitMix64. A collision only makes the reconciliation fail.
std::uint64_t hash_of_item(std::string_view bytes) {
    std::uint64_t hash = fnv1a(bytes);
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111eb;
    return hash ^ (hash >> 31);
}

std::uint64_t prefix_of(std::uint64_t hash, unsigned bits) {
    return bits == 0 ? 0 : hash >> (64 - bits);
}

std::uint32_t count_in(std::string_view summary) {
    return ByteReader(summary).take<std::uint32_t>();
}

std::string step_message(unsigned step, std::string_view body) {
    return static_cast<char>(step) + std::string(body);
}

tl::unexpected<Error> unexpected_message(const std::string& what) {
    return fail(Errno::BadMessage, "reconciliation: " + what);
}

}  // namespace

Reconciliation::Reconciliation(Member self, const View& view)
    : self_(self), awaited_(view.members().begin(), view.members().end()) {}

std::string Reconciliation::summary_of(const Set& set) {
    ByteWriter all;
    for (const Item& item : set) all.put_sized(item.bytes);
    const Digest digest = Sha256::of(all.bytes());
    ByteWriter out;
    out.put(static_cast<std::uint32_t>(set.size()));
    out.put_bytes(std::string(digest.begin(), digest.end()));
    return out.take();
}

bool Reconciliation::is_open(const Item& item) const {
    return std::ranges::binary_search(open_, prefix_of(item.hash, prefix_bits_));
}

std::string Reconciliation::offer(Items own) {
    CFSGATE_CHECK(!own_summary_);
    own_.reserve(own.size());
    for (std::string& bytes : own) own_.push_back({hash_of_item(bytes), std::move(bytes)});
    std::ranges::sort(own_);
    own_summary_ = summary_of(own_);
    return step_message(0, *own_summary_);
}

// --- Receiving ---

Result<std::vector<std::string>> Reconciliation::receive(const Member& from,
                                                         std::string_view message) {
    if (message.empty() || static_cast<std::uint8_t>(message[0]) != step_ ||
        !awaited_.contains(from)) {
        return unexpected_message("a message is out of turn");
    }
    const std::string_view body = message.substr(1);
    bool is_last = true;
    if (step_ == 0) {
        CFSGATE_TRY(take_summary(from, body));
    } else if (sends_items()) {
        is_last = CFSGATE_TRY(take_items(parties_.at(from), body));
    } else {
        CFSGATE_TRY(take_checksums(parties_.at(from), body));
    }
    if (is_last) awaited_.erase(from);
    if (!awaited_.empty()) return {};
    if (step_ == 0) {
        form_parties();
    } else if (!sends_items()) {
        narrow_ranges();
    }
    if (parties_.size() > 1 && !sends_items()) return begin_next_step();
    CFSGATE_TRY(rebuild_states());
    return {};
}

Status Reconciliation::take_summary(const Member& from, std::string_view body) {
    if (body.size() != kSummaryBytes) return unexpected_message("a summary has the wrong size");
    if (from == self_ && own_summary_ != body) {
        return fail(Errno::Invalid, "received this node's summary from an earlier state sync");
    }
    summaries_.emplace(from, body);
    return {};
}

Status Reconciliation::take_checksums(Party& party, std::string_view body) const {
    ByteReader in(body);
    party.checksums.resize(open_.size() * kFanOut);
    for (std::uint64_t& checksum : party.checksums) checksum = in.take<std::uint64_t>();
    return in.finish("range checksums");
}

Result<bool> Reconciliation::take_items(Party& party, std::string_view body) const {
    if (body.empty()) return unexpected_message("a list of items is truncated");
    CFSGATE_TRY(unpack(body.substr(1), [&](std::string_view bytes) -> Status {
        Item item{hash_of_item(bytes), std::string(bytes)};
        if (party.items.size() >= count_in(party.summary) || !is_open(item)) {
            return unexpected_message("an item was not asked for");
        }
        party.items.push_back(std::move(item));
        return {};
    }));
    return body[0] != 0;
}

// --- Between the steps ---

void Reconciliation::form_parties() {
    std::map<std::string_view, Member> senders;
    std::uint64_t fewest = std::numeric_limits<std::uint64_t>::max();
    for (const auto& [member, summary] : summaries_) {
        Party& party = parties_[senders.emplace(summary, member).first->second];
        party.summary = summary;
        party.members.insert(member);
        fewest = std::min<std::uint64_t>(fewest, count_in(summary));
    }
    if (parties_.size() == 1) open_.clear();
    // A range in which the smallest state has nothing differs however far it is divided.
    while (depth_ < kDepthMax && (kLeafItems << (depth_ * kBitsPerStep)) < fewest) ++depth_;
}

void Reconciliation::narrow_ranges() {
    const std::vector<std::uint64_t>& first = parties_.begin()->second.checksums;
    std::vector<std::uint64_t> open;
    for (std::size_t i = 0; i < first.size(); ++i) {
        const auto differs = [&](const auto& one) { return one.second.checksums[i] != first[i]; };
        if (std::ranges::any_of(parties_, differs)) {
            open.push_back((open_[i / kFanOut] << kBitsPerStep) | (i % kFanOut));
        }
    }
    open_ = std::move(open);
    prefix_bits_ += kBitsPerStep;
}

/// If the checksums have hidden a difference, every member fails to rebuild some other state.
Status Reconciliation::rebuild_states() {
    std::erase_if(own_, [this](const Item& item) { return is_open(item); });
    for (auto& [sender, party] : parties_) {
        std::ranges::sort(party.items);
        Set whole;
        std::ranges::merge(own_, party.items, std::back_inserter(whole));
        if (summary_of(whole) != party.summary) {
            return unexpected_message("a state does not match its summary");
        }
        SharedState& state = states_.emplace_back(SharedState{std::move(party.members), {}});
        state.items.reserve(whole.size());
        for (Item& item : whole) state.items.push_back(std::move(item.bytes));
    }
    return {};
}

// --- Sending ---

std::vector<std::string> Reconciliation::begin_next_step() {
    ++step_;
    for (const auto& party : parties_) awaited_.insert(party.first);
    if (!awaited_.contains(self_)) return {};
    return sends_items() ? own_items() : std::vector{own_checksums()};
}

std::string Reconciliation::own_checksums() const {
    std::vector<std::uint64_t> checksums(open_.size() * kFanOut);
    for (const Item& item : own_) {
        const auto range = std::ranges::lower_bound(open_, prefix_of(item.hash, prefix_bits_));
        if (!is_open(item)) continue;
        const std::uint64_t part = prefix_of(item.hash, prefix_bits_ + kBitsPerStep) % kFanOut;
        checksums[(static_cast<std::size_t>(range - open_.begin()) * kFanOut) + part] += item.hash;
    }
    ByteWriter out;
    for (const std::uint64_t checksum : checksums) out.put(checksum);
    return step_message(step_, out.bytes());
}

std::vector<std::string> Reconciliation::own_items() const {
    std::vector<std::string> messages;
    Items piece;
    std::size_t bytes = 0;
    for (const Item& item : own_) {
        if (!is_open(item)) continue;
        if (bytes >= kItemMessageBytes) {
            messages.push_back(step_message(step_, '\0' + pack(std::exchange(piece, {}))));
            bytes = 0;
        }
        piece.push_back(item.bytes);
        bytes += sizeof(std::uint32_t) + item.bytes.size();
    }
    messages.push_back(step_message(step_, '\1' + pack(piece)));
    return messages;
}

}  // namespace cfsgate::replication
