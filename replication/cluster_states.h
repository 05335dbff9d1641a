// SPDX-License-Identifier: Apache-2.0
// Cluster states that replication reports and that the daemon and its clients act on.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cfsgate::replication {

/// This node's state in a corosync process group.
enum class GroupState : std::uint8_t {
    Unknown,       ///< only in a decoded status: missing, or added by a later version
    Disconnected,  ///< no connection to corosync
    Joining,
    CollectingIndexes,
    AwaitingUpdates,
    ApplyingUpdates,
    InSync,
    Left,
};

/// A stable identifier, used in the status response. Empty for a value outside the enumeration.
constexpr std::string_view identifier(GroupState state) {
    switch (state) {
        case GroupState::Unknown: return "unknown";
        case GroupState::Disconnected: return "disconnected";
        case GroupState::Joining: return "joining";
        case GroupState::CollectingIndexes: return "collecting_indexes";
        case GroupState::AwaitingUpdates: return "awaiting_updates";
        case GroupState::ApplyingUpdates: return "applying_updates";
        case GroupState::InSync: return "in_sync";
        case GroupState::Left: return "left";
    }
    return {};
}

/// Why configuration changes are not acknowledged by a majority.
enum class AckLimit : std::uint8_t {
    Unknown,  ///< only in a decoded status: missing, or added by a later version
    None,
    Configured,       ///< ack is delivery or rotation
    OlderMembers,     ///< pmxcfs, or cfsgate without epochs
    TooFewDaemons,    ///< corosync has a majority, but the group does not
    NewStores,        ///< the majority depends on stores that were emptied or restored
    RelaxedMember,    ///< a member does not flush
    StalledMembers,   ///< a majority is in the group, but does not report flushes
    MinorityOfNodes,  ///< quorum is forced, or depends on a QDevice or on two_node
};

constexpr std::string_view identifier(AckLimit limit) {
    switch (limit) {
        case AckLimit::Unknown: return "unknown";
        case AckLimit::None: return "none";
        case AckLimit::Configured: return "configured";
        case AckLimit::OlderMembers: return "older_members";
        case AckLimit::TooFewDaemons: return "too_few_daemons";
        case AckLimit::NewStores: return "new_stores";
        case AckLimit::RelaxedMember: return "relaxed_member";
        case AckLimit::StalledMembers: return "stalled_members";
        case AckLimit::MinorityOfNodes: return "minority_of_nodes";
    }
    return {};
}

/// The votequorum flags of a registered QDevice, as seen by one node.
struct QDeviceFlags {
    bool alive = false;        ///< corosync-qdevice polls corosync in time
    bool casts_vote = false;   ///< the witness has given its vote to this partition
    bool master_wins = false;  ///< the partition with the vote is quorate, whatever its size

    /// Whether the vote counts. A device whose witness is unreachable is still alive.
    bool is_voting() const { return alive && casts_vote; }

    friend bool operator==(const QDeviceFlags&, const QDeviceFlags&) = default;
};

struct Verification {
    std::uint64_t number = 0;
    bool equal = false;
    std::int64_t at = 0;  ///< seconds since 1970

    friend bool operator==(const Verification&, const Verification&) = default;
};

/// The part of a node's status that the status response has unchanged.
struct ClusterFacts {
    std::string name;  ///< empty until the node list is known
    std::uint64_t config_version = 0;
    bool reload_rejected = false;
    bool quorate = false;            ///< as Sequencer::shows_quorum()
    std::int64_t quorate_since = 0;  ///< its last change, in seconds since 1970
    bool awaits_sync = false;        ///< corosync has quorum, but the replica is not current yet
    bool is_other_corosync = false;  ///< corosync runs another cluster's configuration
    bool is_foreign = false;  ///< stays out of the group, because its state has another cluster ID
    AckLimit ack_limit = AckLimit::Unknown;
    bool requires_majority = false;       ///< configuration changes are refused without one
    std::uint64_t awaiting_rotation = 0;  ///< applied here, not answered yet (Ack::Rotation)
    std::uint64_t rotations = 0;          ///< markers that came back since the start
    std::uint64_t in_flight = 0;          ///< own changes that are sent and not delivered
    std::uint64_t held = 0;               ///< own changes that wait to be sent
    std::uint64_t apply_waiting = 0;      ///< ordered, and not applied here yet
    std::uint64_t apply_lag_ms = 0;       ///< age of the oldest of those
};

}  // namespace cfsgate::replication
