// SPDX-License-Identifier: Apache-2.0
// The events and effects that GroupMachine has for epochs. Each names its epoch by ID.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>

#include "replication/core/claim.h"
#include "replication/core/message.h"

namespace cfsgate::replication {

/// The same on all members.
struct EpochStart {
    std::uint64_t id = 0;
    Electorate electorate;
    std::set<Member> members;
    std::map<NodeId, Promise> promises;  ///< of the members, before this epoch
    std::optional<Lineage> inherited;  ///< of the winning state, unless only older members have it
    std::optional<Rank> rank;          ///< of the winning state, until this epoch is established
    std::optional<Rank> next;          ///< after that; none if it cannot be established
    Activity activity;                 ///< of the winning state
    bool is_mixed = false;             ///< pmxcfs or an older cfsgate takes part
    bool is_legacy = false;            ///< mixed, but all members have sent a legacy claim
    bool is_durable = true;            ///< every member flushes
    bool wants_reports = false;
    bool is_renewal = false;  ///< the votes have changed; each member keeps its lineage and rank

    bool is_majority() const { return next.has_value(); }
    bool guarantees_majority() const { return is_majority() && is_durable; }
    std::set<NodeId> nodes() const {
        std::set<NodeId> ids;
        for (const Member& member : members) ids.insert(member.node);
        return ids;
    }
};

// --- Events ---

struct ElectorateChanged {
    Electorate electorate;
};
/// Answers BeginEpoch, also as a part of Commit.
struct EpochBegun {
    std::uint64_t id = 0;
    Sequence sequence;            ///< the last record before the epoch
    std::optional<Version> kept;  ///< after a takeover: the last own version that the new state has
    std::optional<Activity> activity =
        {};  ///< of the state that this node has now; none: as before
};
/// This node's progress, on stable storage. `confirmed` is the sealed version, or 0.
struct Flushed {
    std::uint64_t id = 0;
    Version version;
    Version confirmed;
    bool is_own_change = false;  ///< no other member waits for that, so it is counted but not sent
};
/// Not all members have flushed this version, so a majority is to seal it.
struct SealWanted {
    std::uint64_t id = 0;
    Version version;
};
/// Answers Commit instead of Committed: the winning state has another cluster ID.
struct CommitRefused {};
/// The applier has written an HA lock. For the driver.
struct HaLockWritten {
    Basis use = Basis::None;
};

using EpochEvent =
    std::variant<ElectorateChanged, EpochBegun, Flushed, SealWanted, CommitRefused, HaLockWritten>;

// --- Effects ---

/// For the applier, before the epoch's first change.
struct BeginEpoch {
    EpochStart start;
    Basis basis = Basis::None;  ///< set by the driver
};
/// For the applier: flush, and record the epoch as established and confirmed up to this version.
struct Seal {
    std::uint64_t id = 0;
    Version version;
};
/// No state sync among ranked members can lose the changes up to `version` any more.
struct Confirmed {
    std::uint64_t id = 0;
    Version version;
    Version by_all;            ///< flushed on every member
    Version by_majority = {};  ///< flushed on a majority, so a seal can confirm it
};
/// This node's own request to seal has come back, so the ring was intact when it was sent.
struct SealEchoed {};
/// This node's state belongs to another cluster than that of these nodes.
struct StaysOut {
    std::set<NodeId> winners;
    /// The version of their state, if it has been established under this cluster's name; otherwise 0.
    Version cluster_version = {};
};

using EpochEffect = std::variant<BeginEpoch, Seal, Confirmed, SealEchoed, StaysOut>;

}  // namespace cfsgate::replication
