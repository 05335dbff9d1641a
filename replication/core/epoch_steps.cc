// SPDX-License-Identifier: Apache-2.0
#include "replication/core/epoch_steps.h"

#include <optional>
#include <utility>

#include "replication/core/state_steps.h"
#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

/// Others may wait for this node's state, and give up on it after a longer time.
constexpr std::uint64_t kWaitForOlderMembersMs = 1000;

/// Reads only the head of an index. WIRE.md, "State (the index)".
TreeHead head_of_index(std::string_view index) {
    ByteReader in(index);
    TreeHead head;
    head.version = Version(in.take<std::uint64_t>());
    in.take<std::uint64_t>();
    head.writer = NodeId(in.take<std::uint32_t>());
    head.mtime = in.take<std::uint32_t>();
    return head;
}

}  // namespace

void GroupMachine::EpochSteps::send_aside(std::string body) const {
    const SyncMessage message{static_cast<std::uint16_t>(MessageType::Aside), now, kAsideRound,
                              std::move(body)};
    machine.effects_.emplace_back(Multicast{encode_message(message, machine.protocol()), {}});
}

void GroupMachine::EpochSteps::send_aside(const Aside& aside) const {
    send_aside(encode_aside(aside));
}

void GroupMachine::EpochSteps::carry_out(EpochProtocol::Output output) const {
    if (machine.is_left()) return;
    for (std::string& body : output.asides) send_aside(std::move(body));
    for (EpochEffect& effect : output.effects) machine.effects_.emplace_back(std::move(effect));
    if (!output.leave.empty()) machine.leave(std::move(output.leave));
}

void GroupMachine::EpochSteps::on_aside(const Member& from, const SyncMessage& message) const {
    const Aside aside = decode_aside(message.body);
    if (aside.kind != AsideKind::Claim && aside.kind != AsideKind::LegacyClaim &&
        aside.kind != AsideKind::Reconcile) {
        return carry_out(machine.epochs_.on_aside(from, aside));
    }
    auto* const collecting = std::get_if<CollectingIndexes>(&machine.mode_);
    if (collecting == nullptr || aside.id != round_id(machine.round_)) return;
    const StateSteps steps{machine, *collecting, now};
    if (aside.kind == AsideKind::Reconcile) return steps.on_message(from, aside.payload);
    // Every member treats the sender of an invalid claim as an older member.
    if (aside.kind == AsideKind::Claim) {
        if (auto claim = decode_claim(aside.payload)) collecting->claims[from] = std::move(*claim);
    } else if (auto claim = decode_legacy_claim(aside.payload)) {
        collecting->legacy_claims[from] = std::move(*claim);
    }
    steps.send_state_if_due();
}

void GroupMachine::EpochSteps::send_claim(const Claim& claim) const {
    const Claim complete = machine.epochs_.complete(claim);
    send_aside({AsideKind::LegacyClaim, round_id(machine.round_), encode_legacy_claim(complete)});
    send_aside({AsideKind::Claim, round_id(machine.round_), encode_claim(complete)});
}

/// Older members choose the highest version. This node steps back if they have gone on while it was
/// changed in local mode or under forced quorum.
std::optional<bool> GroupMachine::EpochSteps::steps_back(const CollectingIndexes& round) const {
    const StateRead& own = *round.own;
    const Epoch* const solitary = first_solitary_epoch(own.claim->lineage);
    if (own.steps_back || solitary == nullptr) return own.steps_back;
    bool is_complete = true;
    for (const Member& member : machine.view_.members()) {
        if (member == machine.self_ || round.legacy_claims.contains(member)) continue;
        const auto state = round.received.find(member);
        is_complete = is_complete && state != round.received.end();
        if (state == round.received.end() || state->second == own.state) continue;
        const TreeHead head = head_of_index(state->second);
        if (head.version > solitary->start && head.mtime >= solitary->time) return true;
    }
    if (!is_complete && !round.reconciliation &&
        machine.patience_.waited() < kWaitForOlderMembersMs) {
        return {};
    }
    return false;
}

/// Every change that a majority has acknowledged is then on one of them.
bool GroupMachine::EpochSteps::has_majority(const CollectingIndexes& round,
                                            const SyncDecision& decision) const {
    return machine.conduct_ == Conduct::Ranked &&
           plan_epoch(machine.round_, round.received, round.claims, round.legacy_claims, decision)
               .is_majority();
}

bool GroupMachine::EpochSteps::stays_out(const CollectingIndexes& round,
                                         const SyncDecision& decision) const {
    if (!decision.foreign.contains(machine.self_)) return false;
    StaysOut why;
    for (const auto& state : round.received) {
        if (!decision.excludes(state.first)) why.winners.insert(state.first.node);
    }
    // Two reinstalled nodes must not adopt each other's state, or they would outnumber an intact one.
    const Claim& winner = decision.rule == SyncDecision::Rule::Ranked
                              ? round.claims.at(decision.leader)
                              : round.legacy_claims.at(decision.leader);
    if (winner.lineage.home == winner.electorate.home)
        why.cluster_version = head_of_index(round.received.at(decision.leader)).version;
    carry_out(EpochProtocol::stay_out(std::move(why)));
    return true;
}

void GroupMachine::EpochSteps::renew_if_outdated() const {
    if (machine.is_synced() && (machine.is_first() || machine.epochs_.has_reverted()) &&
        machine.synced_.size() == machine.view_.size()) {
        carry_out(machine.epochs_.renew_if_outdated());
    }
}

}  // namespace cfsgate::replication
