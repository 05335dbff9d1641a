// SPDX-License-Identifier: Apache-2.0
// Bugs put in on purpose, each in the driver or the service of the simulation, so that a test can
// say whether the checks would find them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace cfsgate::simulation {

enum class Sabotage : std::uint8_t {
    None,
    ArrivalOrder,       ///< one node applies what had waited in order of arrival, not of count
    DropOneResent,      ///< a driver loses some of the messages that are sent again
    NoResend,           ///< a driver never sends again
    KeepAtTakeover,     ///< nodes keep the entries that the leader lacks
    AnswerBeforeApply,  ///< callers are answered when their change is delivered
    AnswerTwice,        ///< some callers are
    NeverAnswer,        ///< callers of refused changes are forgotten
    ApplyTwice,         ///< one node applies some changes twice
    LocalTime,          ///< one node takes its own clock for the stamp
    ForgetDurable,      ///< a power cut takes what one node had flushed
    EarlyView,          ///< one member sees view changes one message early
    LostDelivery,       ///< one member misses a message
    SwappedDeliveries,  ///< one member sees two messages in the other order
    StayOut,            ///< one node does not join again once it has left
    OwnClock,           ///< one node stops waiting for a silent member by itself
    FalseAbility,       ///< members say that they understand packed messages and do not
    // Of epochs:
    NoProtection,      ///< any state may replace any other
    NoPromise,         ///< epoch numbers are used again
    NoSeal,            ///< a majority of flushes counts as confirmed
    NoFlush,           ///< members report changes before they are flushed
    NoTail,            ///< the last writers of an epoch are not compared
    NoEvidenceNoFork,  ///< without a common epoch, no fork is reported
    NoClusterId,       ///< the cluster IDs are not compared
    ShortEpoch,        ///< the last epoch claims to have no changes
    ForgetFork,        ///< displaced changes are not reported
    // Of the winner rules; see kClauseSabotages:
    NoContainment,
    NoInheritance,
    VoteWithoutPromise,
    CopyKeepsRank,
    PromiseOfAnyFounding,
    OneFounding,
    NoNewFounding,
    NoVersion,
    NoVersionOffset,
    NobodyRuns,
    NobodyIsBehind,
    NoSaveIsUnconfirmed,
    EverySaveIsUnconfirmed,
    LocksDoNotCount,
    NoWitnesses,
    AnyQuorumRuns,
    ActiveWithOthersVotes,
    EmptiedStoresAreActive,
    RestartEndsActivity,
    SealWithoutQuorum,
    NoSealAtQuorum,
    FirstLabel,
};

constexpr std::array<std::pair<Sabotage, std::string_view>, 16> kSabotages{{
    {Sabotage::ArrivalOrder, "arrival-order"},
    {Sabotage::DropOneResent, "drop-one-resent"},
    {Sabotage::NoResend, "no-resend"},
    {Sabotage::KeepAtTakeover, "keep-at-takeover"},
    {Sabotage::AnswerBeforeApply, "answer-before-apply"},
    {Sabotage::AnswerTwice, "answer-twice"},
    {Sabotage::NeverAnswer, "never-answer"},
    {Sabotage::ApplyTwice, "apply-twice"},
    {Sabotage::LocalTime, "local-time"},
    {Sabotage::ForgetDurable, "forget-durable"},
    {Sabotage::EarlyView, "early-view"},
    {Sabotage::LostDelivery, "lost-delivery"},
    {Sabotage::SwappedDeliveries, "swapped-deliveries"},
    {Sabotage::StayOut, "stay-out"},
    {Sabotage::OwnClock, "own-clock"},
    {Sabotage::FalseAbility, "false-ability"},
}};

constexpr std::array<std::pair<Sabotage, std::string_view>, 9> kEpochSabotages{{
    {Sabotage::NoProtection, "no-protection"},
    {Sabotage::NoPromise, "no-promise"},
    {Sabotage::NoSeal, "no-seal"},
    {Sabotage::NoFlush, "no-flush"},
    {Sabotage::NoTail, "no-tail"},
    {Sabotage::NoEvidenceNoFork, "no-evidence-no-fork"},
    {Sabotage::NoClusterId, "no-cluster-id"},
    {Sabotage::ShortEpoch, "short-epoch"},
    {Sabotage::ForgetFork, "forget-fork"},
}};

/// Each is named after the clause in tests/model/stories.py that it removes.
constexpr std::array<std::pair<Sabotage, std::string_view>, 25> kClauseSabotages{{
    {Sabotage::NoEvidenceNoFork, "without missing evidence is a fork"},
    {Sabotage::NoProtection, "without protection"},
    {Sabotage::NoContainment, "without containment"},
    {Sabotage::NoInheritance, "without inheritance"},
    {Sabotage::VoteWithoutPromise, "without promise needed to vote"},
    {Sabotage::CopyKeepsRank, "without copies lose rank"},
    {Sabotage::PromiseOfAnyFounding, "without promise per founding"},
    {Sabotage::OneFounding, "without foundings differ"},
    {Sabotage::NoNewFounding, "without new founding"},
    {Sabotage::NoVersion, "without version"},
    {Sabotage::NoVersionOffset, "without the highest version is kept"},
    {Sabotage::NobodyRuns, "without a running majority wins"},
    {Sabotage::NobodyRuns, "without at least as active"},
    {Sabotage::NobodyIsBehind, "without only behind"},
    {Sabotage::NoSaveIsUnconfirmed, "without unconfirmed saves lose"},
    {Sabotage::EverySaveIsUnconfirmed, "without a minority's saves count"},
    {Sabotage::LocksDoNotCount, "without locks count"},
    {Sabotage::NoWitnesses, "without witnesses"},
    {Sabotage::AnyQuorumRuns, "without a save is no activity"},
    {Sabotage::ActiveWithOthersVotes, "without activity needs own votes"},
    {Sabotage::EmptiedStoresAreActive, "without emptied stores are idle"},
    {Sabotage::RestartEndsActivity, "without restart"},
    {Sabotage::SealWithoutQuorum, "without sealing needs quorum"},
    {Sabotage::NoSealAtQuorum, "without gaining quorum seals"},
    {Sabotage::FirstLabel, "without a save lowers the label"},
}};

/// Faults at random moments hardly ever expose these.
constexpr bool needs_changing_majorities(Sabotage sabotage) {
    return sabotage == Sabotage::NoProtection || sabotage == Sabotage::NoPromise ||
           sabotage == Sabotage::NoSeal || sabotage == Sabotage::NoFlush ||
           sabotage == Sabotage::NoTail;
}

}  // namespace cfsgate::simulation
