// SPDX-License-Identifier: Apache-2.0
#include "replication/core/state_steps.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "replication/core/epoch_steps.h"

namespace cfsgate::replication {
namespace {

/// An index of version 0 loses against every other one.
std::string stepped_back(std::string index) {
    std::fill_n(index.begin(), sizeof(std::uint64_t), '\0');
    return index;
}

}  // namespace

void GroupMachine::StateSteps::send(std::string_view message) const {
    EpochSteps{machine, now}.send_aside({AsideKind::Reconcile, round_id(machine.round_), message});
}

void GroupMachine::StateSteps::announce(const StateRead& state) const {
    // A sync start that was sent twice asks twice.
    if (round.own) return;
    round.own = state;
    Items items = std::move(round.own->items);
    if (machine.kind_ == GroupKind::Configuration) {
        EpochSteps{machine, now}.send_claim(state.claim.value());
        items = items_of_index(state.steps_back ? stepped_back(state.state) : state.state);
    }
    if (round.reconciliation) send(round.reconciliation->offer(std::move(items)));
    send_state_if_due();
}

void GroupMachine::StateSteps::on_message(const Member& from, std::string_view message) const {
    if (!round.reconciliation) return;
    const auto replies = round.reconciliation->receive(from, message);
    if (!replies && replies.error().code == Errno::Invalid) {
        return machine.leave(replies.error().detail);
    }
    if (replies) {
        machine.patience_.moved();
        for (const std::string& reply : *replies) send(reply);
        if (round.reconciliation->awaited().empty()) return conclude();
    } else {
        abandon_reconciliation(replies.error().detail);
    }
    send_state_if_due();
}

void GroupMachine::StateSteps::conclude() const {
    std::vector<SharedState> states = round.reconciliation->take_states();
    if (machine.kind_ == GroupKind::Values) return machine.merge({{}, std::move(states)});
    for (const SharedState& state : states) {
        const std::string index = index_of_items(state.items);
        for (const Member& member : state.members) round.received.emplace(member, index);
    }
    machine.conclude(std::move(round), now);
}

void GroupMachine::StateSteps::abandon_reconciliation(std::string why) const {
    if (!round.reconciliation) return;
    machine.effects_.emplace_back(ReconciliationAbandoned{std::move(why)});
    for (const Member& member : round.reconciliation->awaited()) {
        round.silent_ms[member] += machine.patience_.waited();
    }
    round.reconciliation.reset();
}

/// A node has one daemon. If another process speaks for it, this one has ended.
bool GroupMachine::StateSteps::is_ghost(const Member& member) const {
    const auto speaks_for_it = [&](const Member& other) {
        const bool has_spoken = round.reconciliation ? round.reconciliation->has_summary_of(other)
                                                     : round.received.contains(other);
        return other.node == member.node && other != member && has_spoken;
    };
    return machine.patience_.is_absent(member) ||
           std::ranges::any_of(machine.view_.members(), speaks_for_it);
}

Patience::Milliseconds GroupMachine::StateSteps::patience_with(const Member& member) const {
    Patience::Milliseconds wait = machine.patience_.with(member);
    if (is_ghost(member)) wait = std::min(wait, Patience::kForAbsent);
    const auto silent = round.silent_ms.find(member);
    return silent == round.silent_ms.end() ? wait : wait - std::min(wait, silent->second);
}

/// Only full states let a round end without a member (GoOn).
bool GroupMachine::StateSteps::is_waiting_in_vain() const {
    return std::ranges::all_of(round.reconciliation->awaited(), [this](const Member& member) {
        return machine.patience_.waited() >= patience_with(member);
    });
}

/// This member goes on reconciling until its state is delivered, as the others do.
void GroupMachine::StateSteps::send_state_if_due() const {
    if (!round.own || round.has_sent_state) return;
    if (round.reconciliation && !is_waiting_in_vain()) return;
    SyncMessage state{static_cast<std::uint16_t>(MessageType::State), now, machine.round_, {}};
    std::optional<bool> steps_back = false;
    if (machine.kind_ == GroupKind::Configuration) {
        steps_back = EpochSteps{machine, now}.steps_back(round);
        state.abilities = kUnpacks;
    }
    if (!steps_back.has_value()) return;
    state.body = *steps_back ? stepped_back(round.own->state) : round.own->state;
    round.has_sent_state = true;
    machine.effects_.emplace_back(Multicast{encode_message(state, machine.protocol()), {}});
}

}  // namespace cfsgate::replication
