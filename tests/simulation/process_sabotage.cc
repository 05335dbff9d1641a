// SPDX-License-Identifier: Apache-2.0
// The sabotage of epochs. The daemon's code has no switches for it, so a clause of the winner rules is
// removed by hiding the evidence that it reads, or by undoing its effect.
#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "replication/core/epoch_protocol.h"
#include "replication/core/winner.h"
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
    auto& winners = state->claim->waits_for;
    const bool is_cut_off =
        std::ranges::none_of(ring_, [&](NodeId node) { return winners.contains(node); });
    if (setup_.sabotage == Sabotage::NoWaiting ||
        (setup_.sabotage == Sabotage::WaitingEnds && is_cut_off)) {
        winners.clear();
    }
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
    claimed_serving_ = claim.serving;
    sabotage_standing(claim);
    sabotage_serving(claim);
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
    switch (setup_.sabotage) {
        case Sabotage::NoProtection:
            if (claim.rank) claim.rank->protected_change = {};
            break;
        case Sabotage::NoContainment:
            if (claim.rank) claim.rank->protected_change = Version(UINT64_MAX);
            break;
        case Sabotage::NoPromise:
            promise.number = std::min<std::uint64_t>(promise.number, 1);
            break;
        case Sabotage::VoteWithoutPromise:
            if (promise.number == 0) promise = {founding_in_ring(0), 1};
            break;
        case Sabotage::PromiseOfAnyFounding: promise.founding = founding_in_ring(0); break;
        case Sabotage::RejoinKeepsPromise:
            if (has_given_up_) promise = claimed_.promise;
            break;
        case Sabotage::OneFounding:
            promise.founding = 1;
            if (claim.rank) claim.rank->founding = 1;
            break;
        case Sabotage::NobodyIsAwaited: claim.waits_for.clear(); break;
        case Sabotage::EmptiedStoresServe: claim.lineage.is_emptied = false; break;
        case Sabotage::NoContinuing:
            for (auto& epoch : epochs) epoch.basis = std::min(epoch.basis, Basis::Forced);
            break;
        case Sabotage::AnyQuorumContinues:
            for (auto& epoch : epochs) epoch.basis = Basis::Quorum;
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

void Process::sabotage_serving(replication::Claim& claim) const {
    using replication::Basis;
    replication::Serving& serving = claim.serving;
    const auto holds_for_all = [this](const auto& predicate) {
        return std::ranges::all_of(world_.records_in_ring(setup_.node), predicate);
    };
    const auto may_replace = [&](const auto& other) {
        return replication::may_replace(claim, other);
    };
    const Version version(tree_->version);
    const auto get_ahead_if = [&](bool condition) {
        if (condition) serving.basis = std::max(serving.basis, Basis::Forced);
    };
    switch (setup_.sabotage) {
        case Sabotage::NoServing: serving = {}; break;
        case Sabotage::ForcedEqualsReal:
            serving.basis = std::min(serving.basis, Basis::Forced);
            break;
        case Sabotage::LocksDoNotCount: serving.holds_locks = false; break;
        case Sabotage::NoStayingOut:
            if (!holds_for_all(may_replace)) serving = {};
            break;
        case Sabotage::VersionBeforeSafe:
            get_ahead_if(
                holds_for_all([&](const auto& other) { return other.version <= version; }));
            break;
        case Sabotage::NoVersion:
            get_ahead_if(holds_for_all(
                [&](const auto& other) { return may_replace(other) && other.version >= version; }));
            break;
        case Sabotage::LocksAreLent:
            serving.holds_locks = serving.holds_locks && holds_for_all([&](const auto& other) {
                                      return replication::is_fork(claim.lineage, other.lineage) ||
                                             !replication::is_fork(other.lineage, claim.lineage);
                                  });
            break;
        default: break;
    }
}

void Process::sabotage_node() {
    replication::ServingRecord& serving = node_.serving();
    switch (setup_.sabotage) {
        case Sabotage::ServingWithoutUse:
            serving.on_use({serving.basis_of_use(), false}, now());
            break;
        case Sabotage::ServingWithOthersVotes: serving.on_established(); break;
        case Sabotage::SealWithoutQuorum:
            if (!has_quorum_ && is_synced())
                node_.configuration().feed(replication::QuorumChanged{true});
            break;
        default: break;
    }
}

bool Process::sabotage_work(replication::Work& work) {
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
    if (setup_.sabotage == Sabotage::LentServingEnds)
        start.serving = commit == nullptr ? claimed_serving_ : replication::Serving();
    return false;
}

}  // namespace cfsgate::simulation
