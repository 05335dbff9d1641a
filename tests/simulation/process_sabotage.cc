// SPDX-License-Identifier: Apache-2.0
// The sabotage of epochs. The daemon's code has no switches for it, so a clause of the winner rules is
// removed by hiding the evidence that it reads, or by undoing its effect.
#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "replication/core/epoch_protocol.h"
#include "tests/simulation/process.h"

namespace cfsgate::simulation {

void Process::sabotage_answer(replication::Event& event) {
    if (auto* const flushed =
            std::get_if<replication::Flushed>(std::get_if<replication::EpochEvent>(&event))) {
        if (setup_.sabotage == Sabotage::NoSeal) flushed->confirmed = flushed->version;
    }
    auto* const state = std::get_if<replication::StateRead>(&event);
    if (state == nullptr || !state->claim || state->steps_back) return;
    claimed_ = *state->claim;
}

void Process::sabotage_claim_in(std::string& message) {
    if (setup_.sabotage == Sabotage::None) return;
    auto decoded = must(replication::decode_message(message, 1));
    auto* const sync = std::get_if<replication::SyncMessage>(&decoded);
    if (sync == nullptr || sync->round != replication::kAsideRound) return;
    const replication::Aside aside = replication::decode_aside(sync->body);
    if (aside.kind != replication::AsideKind::Claim) return;
    replication::Claim claim = must(replication::decode_claim(aside.payload));
    if (setup_.sabotage == Sabotage::NoClusterId) claim.cluster_id.clear();
    sabotage_standing(claim);
    sabotage_activity(claim.activity);
    sync->body =
        replication::encode_aside({aside.kind, aside.id, replication::encode_claim(claim)});
    message = replication::encode_message(*sync, 1);
}

void Process::sabotage_standing(replication::Standing& claim) const {
    using replication::Basis;
    auto& epochs = claim.lineage.epochs;
    auto& promise = claim.promise;
    const auto founding_in_ring = [this](std::uint64_t otherwise) {
        const auto records = world_.records_in_ring(setup_.node);
        const auto ranked =
            std::ranges::find_if(records, [](const auto& one) { return !!one.rank; });
        return ranked == records.end() ? otherwise : ranked->rank->founding;
    };
    const auto holds_for_all = [this](const auto& predicate) {
        return std::ranges::all_of(world_.records_in_ring(setup_.node), predicate);
    };
    switch (setup_.sabotage) {
        case Sabotage::NoProtection:
            if (claim.rank) claim.rank->protected_change = {};
            break;
        case Sabotage::NoContainment:
            if (!holds_for_all([&](const auto& other) {
                    return !other.rank || !claim.rank || other.rank->number <= claim.rank->number;
                })) {
                epochs.clear();
            }
            break;
        case Sabotage::NoPromise:
            promise.number = std::min<std::uint64_t>(promise.number, 1);
            break;
        case Sabotage::VoteWithoutPromise:
            if (promise.number == 0) promise = {founding_in_ring(0), 1};
            break;
        case Sabotage::PromiseOfAnyFounding: promise.founding = founding_in_ring(0); break;
        case Sabotage::OneFounding:
            promise.founding = 1;
            if (claim.rank) claim.rank->founding = 1;
            break;
        case Sabotage::NoVersion:
            claim.lineage.version_offset = UINT32_MAX - (2 * tree_->version);
            break;
        case Sabotage::EmptiedStoresAreActive: claim.lineage.is_emptied = false; break;
        case Sabotage::NobodyIsBehind: claim.lineage.digest = 1; break;
        case Sabotage::NoSaveIsUnconfirmed:
            for (auto& epoch : epochs) epoch.basis = std::min(epoch.basis, Basis::Quorum);
            break;
        case Sabotage::EverySaveIsUnconfirmed:
            for (auto& epoch : epochs) epoch.basis = Basis::Majority;
            break;
        case Sabotage::NoTail:
            for (auto& epoch : epochs) epoch.tail.clear();
            break;
        case Sabotage::ShortEpoch:
            if (!epochs.empty()) epochs.back().end = epochs.back().start;
            break;
        default: break;
    }
}

void Process::sabotage_activity(replication::Activity& activity) const {
    switch (setup_.sabotage) {
        case Sabotage::NobodyRuns: activity = {activity.holds_locks}; break;
        case Sabotage::LocksDoNotCount: activity.holds_locks = false; break;
        case Sabotage::NoWitnesses: activity.witnesses.clear(); break;
        case Sabotage::AnyQuorumRuns: activity.is_running = !activity.witnesses.empty(); break;
        default: break;
    }
}

void Process::sabotage_node() {
    switch (setup_.sabotage) {
        case Sabotage::ActiveWithOthersVotes: node_.activity().on_established(); break;
        case Sabotage::SealWithoutQuorum:
            if (!has_quorum_ && is_synced())
                node_.configuration().feed(replication::QuorumChanged{true});
            break;
        default: break;
    }
}

bool Process::sabotage_work(replication::Work& work) {
    auto* const change = std::get_if<replication::OrderedChange>(&work);
    if (setup_.sabotage == Sabotage::FirstLabel && change != nullptr && !has_begun_without_quorum_)
        change->basis = replication::Basis::Majority;
    // A writer reports its own flush past sabotage_answer(), so it would still ask for real seals.
    auto* const seal = std::get_if<replication::Seal>(&work);
    if (setup_.sabotage == Sabotage::NoSeal && seal != nullptr) seal->version = {};
    auto* begin = std::get_if<replication::BeginEpoch>(&work);
    auto* const commit = std::get_if<replication::Commit>(&work);
    if (commit != nullptr && commit->begin) begin = &*commit->begin;
    if (begin == nullptr) {
        return setup_.sabotage == Sabotage::NoSealAtQuorum && has_begun_without_quorum_ &&
               std::holds_alternative<replication::Seal>(work);
    }
    has_begun_without_quorum_ = begin->basis == replication::Basis::None;
    replication::EpochStart& start = begin->start;
    if (setup_.sabotage == Sabotage::NoNewFounding && start.rank && start.next &&
        start.rank->founding != start.next->founding) {
        start.next.reset();
    }
    if (setup_.sabotage == Sabotage::NoInheritance && start.inherited) {
        // The winner keeps its rank, and the others get none.
        start.rank = commit == nullptr ? claimed_.rank : std::nullopt;
    }
    if (setup_.sabotage == Sabotage::NoVersionOffset && start.inherited)
        start.inherited->version_offset = 0;
    return false;
}

}  // namespace cfsgate::simulation
