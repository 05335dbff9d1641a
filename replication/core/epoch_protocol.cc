// SPDX-License-Identifier: Apache-2.0
#include "replication/core/epoch_protocol.h"

#include <algorithm>
#include <utility>

#include "store/model/digest.h"
#include "store/model/path_class.h"

namespace cfsgate::replication {
namespace {

constexpr std::uint32_t kMergeProtocol = 1;
/// The version, the last inode, the writer and the time.
constexpr std::size_t kIndexHeadBytes = 24;

/// A store that was emptied or restored has forgotten what it flushed for an earlier majority.
bool can_be_established(const EpochStart& start) {
    const Voters& voters = start.electorate.voters;
    const std::set<NodeId> nodes = start.nodes();
    if (start.is_mixed || !is_majority_of(voters, nodes)) return false;
    return is_majority_of(voters, start.counted) ||
           std::ranges::all_of(voters, [&](const auto& voter) {
               return voter.second == 0 || nodes.contains(voter.first);
           });
}

}  // namespace

std::string encode_aside(const Aside& aside) {
    ByteWriter out;
    out.put(static_cast<std::uint8_t>(aside.kind));
    out.put(aside.id);
    out.put_bytes(aside.payload);
    return out.take();
}

Aside decode_aside(std::string_view body) {
    ByteReader in(body);
    Aside aside;
    aside.kind = static_cast<AsideKind>(in.take<std::uint8_t>());
    aside.id = in.take<std::uint64_t>();
    aside.payload = in.take_rest();
    return in.failed() ? Aside() : aside;
}

std::uint64_t hash_to_id(std::string_view bytes) {
    const Digest digest = Sha256::of(bytes);
    const std::string text(digest.begin(), digest.end());
    return ByteReader(text).take<std::uint64_t>();
}

std::uint64_t round_id(const Epoch& round) {
    return hash_to_id(encode_message(SyncMessage{.epoch = round, .body = {}}, 0));
}

bool changes_configuration(const Operation& operation) {
    const auto counts = [](const std::string& path) {
        return !path.starts_with("../") && classify_path(path) != PathClass::Runtime;
    };
    const auto* const rename = std::get_if<Rename>(&operation);
    return (rename != nullptr && counts(rename->target)) ||
           std::visit([&](const auto& one) { return counts(one.path); }, operation);
}

EpochStart plan_epoch(const Epoch& round, const std::map<Member, std::string>& states,
                      const Claims& claims, const SyncDecision& decision) {
    EpochStart start;
    start.follows_outage = true;
    // The two sides of a partition can conclude one round with different members.
    ByteWriter identity;
    identity.put(round_id(round));
    identity.put_bytes(std::string_view(states.at(decision.leader)).substr(0, kIndexHeadBytes));
    for (const auto& state : states) {
        const Member& member = state.first;
        const auto found = claims.find(member);
        start.is_mixed = start.is_mixed || found == claims.end();
        if (decision.left_out.contains(member) || decision.foreign.contains(member)) continue;
        start.members.insert(member);
        identity.put(member.node.value());
        if (found == claims.end()) continue;
        const Claim& claim = found->second;
        start.number = std::max(start.number, claim.promised + 1);
        if (claim.promised != 0) start.counted.insert(member.node);
        if (start.electorate.voters.empty() ||
            claim.electorate.config_version > start.electorate.config_version) {
            start.electorate = claim.electorate;
        }
        start.is_durable = start.is_durable && claim.is_durable;
        start.wants_reports = start.wants_reports || claim.wants_reports;
        if (claim.has_kept_quorum && decision.synced.contains(member)) start.follows_outage = false;
    }
    start.id = hash_to_id(identity.bytes());
    if (decision.heir) start.inherited = claims.at(*decision.heir).lineage;
    start.is_majority = can_be_established(start);
    return start;
}

Claim EpochProtocol::complete(Claim claim) const {
    claim.electorate = electorate_;
    claim.has_kept_quorum = has_kept_quorum_;
    return claim;
}

void EpochProtocol::note_quorum(bool is_quorate, bool is_synced) {
    is_quorate_ = is_quorate;
    has_kept_quorum_ = is_quorate && (has_kept_quorum_ || is_synced);
}

void EpochProtocol::conclude(EpochStart start) {
    start.inherited.reset();
    current_ = std::move(start);
    is_active_ = is_renewing_ = has_configuration_changed_ = false;
    progress_.clear();
    to_seal_ = {};
    sealed_.reset();
}

EpochProtocol::Output EpochProtocol::activate() {
    Output output;
    is_active_ = current_.has_value();
    has_kept_quorum_ = is_quorate_;
    seal_if_due(output);
    return output;
}

bool EpochProtocol::end() {
    current_.reset();
    is_active_ = false;
    return std::exchange(is_merging_, false);
}

void EpochProtocol::note_change(const Operation& operation) {
    has_configuration_changed_ = has_configuration_changed_ || changes_configuration(operation);
}

std::string EpochProtocol::aside(AsideKind kind, ByteWriter& payload) const {
    return encode_aside({kind, current_->id, payload.bytes()});
}

EpochProtocol::Output EpochProtocol::on_event(const EpochEvent& event) {
    Output output;
    ByteWriter payload;
    const auto is_current = [this](const auto* one) {
        return one != nullptr && current_ && current_->id == one->id;
    };
    if (const auto* const changed = std::get_if<ElectorateChanged>(&event)) {
        electorate_ = changed->electorate;
    } else if (const auto* const flushed = std::get_if<Flushed>(&event); is_current(flushed)) {
        payload.put(flushed->version.value());
        payload.put(flushed->confirmed.value());
        output.asides.push_back(aside(AsideKind::Report, payload));
    } else if (const auto* const seal = std::get_if<SealWanted>(&event); is_current(seal)) {
        payload.put(seal->version.value());
        output.asides.push_back(aside(AsideKind::Seal, payload));
    } else if (const auto* const wanted = std::get_if<MergeWanted>(&event)) {
        merge(*wanted, output);
    } else if (std::holds_alternative<CommitRefused>(event)) {
        output.effects.emplace_back(Foreign());
        output.leave = "this node's state has another cluster ID";
    }
    return output;
}

void EpochProtocol::merge(const MergeWanted& wanted, Output& output) {
    if (!current_ || current_->id != wanted.id || !is_quorate_) {
        output.leave = "this node has changes to merge, and waits for a quorate group";
        return;
    }
    ByteWriter payload;
    for (const NormalMessage& change : wanted.changes) {
        payload.put_sized(encode_message(change, kMergeProtocol));
    }
    output.asides.push_back(aside(AsideKind::Merge, payload));
    is_merging_ = true;
}

EpochProtocol::Output EpochProtocol::on_aside(const Member& from, const Aside& aside) {
    Output output;
    if (aside.kind == AsideKind::Merge && from == self_ && is_merging_) {
        output.leave = "this node has sent its changes for a merge, and resyncs";
        return output;
    }
    if (!current_ || current_->id != aside.id || !current_->members.contains(from)) return output;
    switch (aside.kind) {
        case AsideKind::Report: on_report(from, aside.payload, output); break;
        case AsideKind::Seal: on_seal(from, aside.payload, output); break;
        case AsideKind::Renew: on_renew(aside.payload, output); break;
        case AsideKind::Merge: on_merge(from, aside.payload, output); break;
        case AsideKind::None:
        case AsideKind::Reconcile:
        case AsideKind::Claim: break;
    }
    return output;
}

/// The highest version that a majority has reached; 0 if none has.
Version EpochProtocol::majority_version(Version Progress::*field) const {
    std::multimap<Version, NodeId, std::greater<>> by_version;
    for (const auto& [member, progress] : progress_)
        by_version.emplace(progress.*field, member.node);
    std::set<NodeId> nodes;
    for (const auto& [version, node] : by_version) {
        nodes.insert(node);
        if (is_majority_of(current_->electorate.voters, nodes)) return version;
    }
    return {};
}

/// A majority of flushes is not enough. A member that has missed a change can apply later ones of its
/// own before it notices the partition, and would then win by its version.
void EpochProtocol::on_report(const Member& from, std::string_view payload, Output& output) {
    ByteReader in(payload);
    const Version flushed(in.take<std::uint64_t>());
    const Version confirmed(in.take<std::uint64_t>());
    if (in.failed() || !current_->is_majority) return;
    Progress& progress = progress_[from];
    progress = {std::max(progress.flushed, flushed), std::max(progress.confirmed, confirmed)};
    seal_if_due(output);
    const Version sealed = majority_version(&Progress::confirmed);
    if (sealed == Version()) return;
    Version by_all = progress_.size() == current_->members.size() ? progress.flushed : Version();
    for (const auto& other : progress_) by_all = std::min(by_all, other.second.flushed);
    output.effects.emplace_back(Confirmed{current_->id, std::max(sealed, by_all), by_all});
}

void EpochProtocol::on_seal(const Member& from, std::string_view payload, Output& output) {
    to_seal_ = std::max(to_seal_, Version(ByteReader(payload).take<std::uint64_t>()));
    seal_if_due(output);
    if (from == self_) output.effects.emplace_back(SealEchoed());
}

/// The epoch's number may give a rank only when every later majority will hear of it.
void EpochProtocol::seal_if_due(Output& output) {
    if (!is_active_ || (sealed_ && *sealed_ >= to_seal_)) return;
    if (majority_version(&Progress::flushed) == Version()) return;
    sealed_ = to_seal_;
    output.effects.emplace_back(Seal{current_->id, to_seal_});
}

EpochProtocol::Output EpochProtocol::renew_if_outdated() {
    Output output;
    if (!is_active_ || is_renewing_ || current_->is_mixed ||
        electorate_.config_version < current_->electorate.config_version ||
        electorate_.voters == current_->electorate.voters) {
        return output;
    }
    is_renewing_ = true;
    ByteWriter payload;
    put_electorate(payload, electorate_);
    output.asides.push_back(aside(AsideKind::Renew, payload));
    return output;
}

void EpochProtocol::on_renew(std::string_view payload, Output& output) {
    ByteReader in(payload);
    EpochStart start = *current_;
    start.electorate = take_electorate(in);
    if (in.failed() || !is_active_) return;
    start.id = hash_to_id(encode_aside({AsideKind::Renew, start.id, payload}));
    start.number += 1;
    if (start.is_majority) start.counted = start.nodes();
    start.is_majority = can_be_established(start);
    start.follows_outage = false;
    start.is_renewal = true;
    output.effects.emplace_back(BeginEpoch{start});
    conclude(std::move(start));
    is_active_ = true;
}

/// The changes were planned for the state at the epoch's start.
void EpochProtocol::on_merge(const Member& from, std::string_view payload, Output& output) const {
    if (!is_active_ || has_configuration_changed_ || from == self_) return;
    for (ByteReader in(payload); in.remaining() > 0;) {
        auto message = decode_message(in.take_bytes(in.take<std::uint32_t>()), kMergeProtocol);
        auto* const change = message ? std::get_if<NormalMessage>(&*message) : nullptr;
        if (change == nullptr) return output.changes.clear();
        output.changes.push_back(std::move(*change));
    }
}

}  // namespace cfsgate::replication
