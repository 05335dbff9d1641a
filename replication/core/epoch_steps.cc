// SPDX-License-Identifier: Apache-2.0
#include "replication/core/epoch_steps.h"

#include <algorithm>
#include <optional>
#include <utility>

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
    const SyncMessage message{static_cast<std::uint16_t>(MessageType::Aside), now, kAsideEpoch,
                              std::move(body)};
    machine.effects_.emplace_back(Multicast{encode_message(message, machine.protocol()), {}});
}

void GroupMachine::EpochSteps::carry_out(EpochProtocol::Output output) const {
    if (machine.is_left()) return;
    for (std::string& body : output.asides) send_aside(std::move(body));
    for (EpochEffect& effect : output.effects) machine.effects_.emplace_back(std::move(effect));
    if (!output.leave.empty()) machine.leave(std::move(output.leave));
}

void GroupMachine::EpochSteps::on_aside(const Member& from, const SyncMessage& message) const {
    const Aside aside = decode_aside(message.body);
    if (aside.kind != AsideKind::Claim) {
        EpochProtocol::Output output = machine.epochs_.on_aside(from, aside);
        for (NormalMessage& change : output.changes) {
            if (!machine.is_left()) machine.apply(from, std::move(change));
        }
        return carry_out(std::move(output));
    }
    auto* const collecting = std::get_if<CollectingIndexes>(&machine.mode_);
    if (collecting == nullptr || aside.id != round_id(machine.epoch_)) return;
    // Every member treats the sender of an invalid claim as an older member.
    if (auto claim = decode_claim(aside.payload)) collecting->claims[from] = std::move(*claim);
    send_state_if_decided();
}

void GroupMachine::EpochSteps::announce(const StateRead& state) const {
    const std::string claim = encode_claim(machine.epochs_.complete(state.claim.value()));
    send_aside(encode_aside({AsideKind::Claim, round_id(machine.epoch_), claim}));
    std::get<CollectingIndexes>(machine.mode_).held = state;
    send_state_if_decided();
}

/// Older members choose the highest version. If they have gone on while this node was changed in local
/// mode or under forced quorum, it sends version 0.
void GroupMachine::EpochSteps::send_state_if_decided() const {
    auto* const collecting = std::get_if<CollectingIndexes>(&machine.mode_);
    if (collecting == nullptr || !collecting->held) return;
    const StateRead& own = *collecting->held;
    bool steps_back = own.steps_back;
    if (const auto* const solitary =
            first_solitary_epoch({own.claim->lineage, head_of_index(own.state).version})) {
        bool is_complete = true;
        for (const Member& member : machine.view_.members()) {
            if (member == machine.self_ || collecting->claims.contains(member)) continue;
            const auto state = collecting->received.find(member);
            is_complete = is_complete && state != collecting->received.end();
            if (state == collecting->received.end() || state->second == own.state) continue;
            const TreeHead head = head_of_index(state->second);
            steps_back =
                steps_back || (head.version > solitary->start && head.mtime >= solitary->time);
        }
        if (!steps_back && !is_complete && machine.patience_.waited() < kWaitForOlderMembersMs)
            return;
    }
    SyncMessage state{static_cast<std::uint16_t>(MessageType::State), now, machine.epoch_,
                      std::exchange(collecting->held, {})->state, kUnpacks};
    if (steps_back) std::fill_n(state.body.begin(), sizeof(std::uint64_t), '\0');
    machine.effects_.emplace_back(Multicast{encode_message(state, machine.protocol()), {}});
}

void GroupMachine::EpochSteps::renew_if_outdated() const {
    if (machine.is_synced() && machine.is_first() &&
        machine.synced_.size() == machine.view_.size()) {
        carry_out(machine.epochs_.renew_if_outdated());
    }
}

}  // namespace cfsgate::replication
