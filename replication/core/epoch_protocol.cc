// SPDX-License-Identifier: Apache-2.0
#include "replication/core/epoch_protocol.h"

#include <algorithm>
#include <utility>

#include "replication/core/winner.h"
#include "store/model/digest.h"

namespace cfsgate::replication {
namespace {

/// The version, the last inode, the writer and the time.
constexpr std::size_t kIndexHeadBytes = 24;

/// e0897f6 knows no foundings, and counts every promise.
std::optional<Rank> rank_after(const EpochStart& start) {
    const Voters& voters = start.electorate.voters;
    if (!start.is_mixed) return next_rank(start.rank, voters, start.promises, start.id);
    if (!start.is_legacy) return {};
    return next_rank(Rank{.founding = kLegacyFounding, .voters = voters}, voters, start.promises,
                     kLegacyFounding);
}

template <class ClaimMap>
void add_claims(EpochStart& start, const ClaimMap& claims) {
    for (const auto& [member, claim] : claims) {
        if (!start.members.contains(member)) continue;
        start.promises[member.node] = claim.promise;
        if (start.electorate.voters.empty() ||
            claim.electorate.config_version > start.electorate.config_version) {
            start.electorate = claim.electorate;
        }
        start.is_durable = start.is_durable && claim.is_durable;
        start.wants_reports = start.wants_reports || claim.wants_reports;
    }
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

std::uint64_t round_id(const SyncRound& round) {
    return hash_to_id(encode_message(SyncMessage{.round = round, .body = {}}, 0));
}

EpochStart plan_epoch(const SyncRound& round, const std::map<Member, std::string>& states,
                      const Claims& claims, const LegacyClaims& legacy,
                      const SyncDecision& decision) {
    EpochStart start;
    // The two sides of a partition can conclude one round with different members.
    ByteWriter identity;
    identity.put(round_id(round));
    identity.put_bytes(std::string_view(states.at(decision.leader)).substr(0, kIndexHeadBytes));
    for (const auto& state : states) {
        if (decision.excludes(state.first)) continue;
        start.members.insert(state.first);
        identity.put(state.first.node.value());
    }
    start.id = hash_to_id(identity.bytes());
    start.is_mixed = decision.rule != SyncDecision::Rule::Ranked;
    start.is_legacy = decision.rule == SyncDecision::Rule::Legacy;
    start.is_legacy ? add_claims(start, legacy) : add_claims(start, claims);
    // The voters are part of the winning state.
    if (!start.is_mixed) start.electorate = claims.at(decision.leader).electorate;
    if (decision.heir) start.activity = decision.heir->activity;
    if (decision.heir) start.inherited = decision.heir->lineage;
    start.rank = decision.rank;
    start.next = rank_after(start);
    return start;
}

Claim EpochProtocol::complete(Claim claim) const {
    claim.electorate = electorate_;
    // A node in local mode does not know its ID.
    for (Epoch& epoch : claim.lineage.epochs) {
        if (epoch.basis == Basis::Local && epoch.author == NodeId()) epoch.author = self_.node;
    }
    return claim;
}

EpochProtocol::Output EpochProtocol::note_quorum(bool is_quorate) {
    Output output;
    const bool is_gained = !std::exchange(is_quorate_, is_quorate) && is_quorate;
    if (!is_gained || !current_ || !current_->is_majority() || sealed_) return output;
    // This may be the quorum of a larger ring, whose view has yet to arrive. A message that is sent
    // now comes back after that view, which ends the epoch.
    awaits_echo_ = true;
    ByteWriter payload;
    payload.put(Version().value());
    output.asides.push_back(aside(AsideKind::Seal, payload));
    return output;
}

EpochProtocol::Output EpochProtocol::stay_out(StaysOut why) {
    return {{}, {std::move(why)}, "this node's state has another cluster ID"};
}

void EpochProtocol::conclude(EpochStart start) {
    start.inherited.reset();
    current_ = std::move(start);
    is_active_ = is_renewing_ = awaits_echo_ = has_reverted_ = false;
    progress_.clear();
    to_seal_ = {};
    sealed_.reset();
}

EpochProtocol::Output EpochProtocol::activate() {
    Output output;
    is_active_ = current_.has_value();
    seal_if_due(output);
    return output;
}

void EpochProtocol::end() {
    current_.reset();
    is_active_ = false;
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
        has_reverted_ =
            has_reverted_ || changed->electorate.config_version < electorate_.config_version;
        electorate_ = changed->electorate;
    } else if (const auto* const flushed = std::get_if<Flushed>(&event); is_current(flushed)) {
        payload.put(flushed->version.value());
        payload.put(flushed->confirmed.value());
        if (flushed->is_own_change) {
            on_report(self_, payload.bytes(), false, output);
        } else {
            output.asides.push_back(aside(AsideKind::Report, payload));
        }
    } else if (const auto* const seal = std::get_if<SealWanted>(&event); is_current(seal)) {
        payload.put(seal->version.value());
        if (progress_.contains(self_)) payload.put(progress_.at(self_).flushed.value());
        output.asides.push_back(aside(AsideKind::Seal, payload));
    } else if (std::holds_alternative<CommitRefused>(event)) {
        std::set<NodeId> others = current_ ? current_->nodes() : std::set<NodeId>();
        others.erase(self_.node);
        return stay_out({std::move(others)});
    }
    return output;
}

EpochProtocol::Output EpochProtocol::on_aside(const Member& from, const Aside& aside) {
    Output output;
    if (!current_ || current_->id != aside.id || !current_->members.contains(from)) return output;
    switch (aside.kind) {
        case AsideKind::Report: on_report(from, aside.payload, true, output); break;
        case AsideKind::Seal: on_seal(from, aside.payload, output); break;
        case AsideKind::Renew: on_renew(aside.payload, output); break;
        // Members that run e0897f6 apply it. This node gets the result by a state sync.
        case AsideKind::LegacyMerge: output.leave = "an older member has merged its changes"; break;
        case AsideKind::None:
        case AsideKind::LegacyClaim:
        case AsideKind::Reconcile:
        case AsideKind::Claim: break;
    }
    return output;
}

/// The highest version that a majority has reached; 0 if none has.
Version EpochProtocol::majority_version(Version Progress::* field) const {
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
void EpochProtocol::on_report(const Member& from, std::string_view payload, bool is_sent,
                              Output& output) {
    ByteReader in(payload);
    const Version flushed(in.take<std::uint64_t>());
    const Version confirmed(in.take<std::uint64_t>());
    if (in.failed() || !current_->is_majority()) return;
    Progress& progress = progress_[from];
    progress = {std::max(progress.flushed, flushed), std::max(progress.confirmed, confirmed),
                std::max(progress.announced, is_sent ? flushed : Version())};
    seal_if_due(output);
    const Version sealed = majority_version(&Progress::confirmed);
    if (sealed == Version()) return;
    Version by_all = progress_.size() == current_->members.size() ? progress.flushed : Version();
    for (const auto& other : progress_) by_all = std::min(by_all, other.second.flushed);
    output.effects.emplace_back(Confirmed{current_->id, std::max(sealed, by_all), by_all,
                                          majority_version(&Progress::flushed)});
}

/// It uses only delivered reports, so it has the same result on every member, including the writer.
bool EpochProtocol::have_others_flushed(const Member& writer, Version version) const {
    return std::ranges::all_of(current_->members, [&](const Member& member) {
        const auto found = progress_.find(member);
        return member == writer || (found != progress_.end() && found->second.announced >= version);
    });
}

/// The last reports often overtake the request. on_report() has then confirmed the version to the writer.
void EpochProtocol::on_seal(const Member& from, std::string_view payload, Output& output) {
    ByteReader in(payload);
    const Version wanted(in.take<std::uint64_t>());
    const Version flushed(in.take<std::uint64_t>());  // 0 from an older member
    const bool is_confirmed = flushed >= wanted && have_others_flushed(from, wanted) &&
                              majority_version(&Progress::confirmed) != Version();
    if (!is_confirmed) to_seal_ = std::max(to_seal_, wanted);
    const bool confirms_quorum = from == self_ && std::exchange(awaits_echo_, false);
    seal_if_due(output);
    if (from == self_ && !confirms_quorum) output.effects.emplace_back(SealEchoed());
}

/// The epoch's number may give a rank only when every later majority will hear of it, whether by the
/// previous or the new votes. Without quorum it gives none, because a QDevice or a tie breaker may
/// have chosen the other side.
void EpochProtocol::seal_if_due(Output& output) {
    if (!is_active_ || !is_quorate_ || awaits_echo_ || (sealed_ && *sealed_ >= to_seal_)) return;
    if (majority_version(&Progress::flushed) == Version()) return;
    const std::optional<Rank>& previous = current_->rank;
    if (!current_->is_mixed && previous && previous->founding == current_->next->founding) {
        std::set<NodeId> reported;
        for (const auto& one : progress_) reported.insert(one.first.node);
        if (!is_majority_of(previous->voters, reported)) return;
    }
    sealed_ = to_seal_;
    output.effects.emplace_back(Seal{current_->id, to_seal_});
}

EpochProtocol::Output EpochProtocol::renew_if_outdated() {
    Output output;
    if (!is_active_ || is_renewing_ || (current_->is_mixed && !current_->is_legacy) ||
        (current_->is_majority() && !sealed_) ||
        (electorate_.config_version < current_->electorate.config_version && !has_reverted_) ||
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
    if (start.next) {
        start.rank = start.next;
        for (auto& entry : start.promises)
            entry.second = {start.next->founding, start.next->number};
    }
    start.next = rank_after(start);
    start.is_renewal = true;
    output.effects.emplace_back(BeginEpoch{start});
    conclude(std::move(start));
    is_active_ = true;
}

}  // namespace cfsgate::replication
