// SPDX-License-Identifier: Apache-2.0
// What replication reports. The daemon sends these structs unchanged in its status response, so
// their keys are part of the control socket's protocol (gateway/api/responses.h).
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/fields.h"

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
    CFSGATE_FIELDS(alive, casts_vote, master_wins);
};

struct Verification {
    std::uint64_t number = 0;
    bool equal = false;
    std::int64_t at = 0;  ///< seconds since 1970

    friend bool operator==(const Verification&, const Verification&) = default;
    CFSGATE_FIELDS(number, equal, at);
};

struct NodeStatus {
    std::uint32_t id = 0;
    std::string name;
    std::uint32_t votes = 0;
    std::vector<std::string> addresses;  ///< one for each link, as configured
    bool online = false;                 ///< its daemon is a member of the values group
    std::optional<std::string> ip = {};  ///< as announced by the node
    std::optional<std::int64_t> offline_since = {};
    /// Not sent. `.members` shows it as online; it stays as it was while this node is out of the group.
    bool in_last_view = false;
    // The daemon adds the rest.
    bool stays_out = false;  ///< it is online, but its state and the cluster's differ
    std::optional<std::string> version = {};  ///< of its daemon, if that is online and publishes it
    bool may_be_off = false;  ///< offline, marked as such, and none of its HA guests should run

    CFSGATE_FIELDS(id, name, votes, addresses, online, offline_since, ip, stays_out, version,
                   may_be_off);
};

/// One of corosync's counters of network faults.
struct NetworkCounter {
    std::uint64_t total = 0;  ///< since corosync started
    /// In how many of the last 60 readings it rose. A burst counts once, and a lasting fault often.
    std::uint32_t recent = 0;
    std::optional<std::bitset<60>> rises = {};  ///< not sent; empty if the last reading has failed

    friend bool operator==(const NetworkCounter&, const NetworkCounter&) = default;
    CFSGATE_FIELDS(total, recent);
};

struct RingCounters {
    NetworkCounter retransmits;
    NetworkCounter lost_tokens;

    CFSGATE_FIELDS(retransmits, lost_tokens);
};

struct LinkState {
    std::uint32_t node = 0;
    std::uint32_t link = 0;
    bool connected = false;
    /// Down in this reading and the previous one, while another link to the node was up. The links
    /// of a node that starts do not all connect at the same moment.
    bool failed = false;
    NetworkCounter flaps = {};

    friend bool operator==(const LinkState&, const LinkState&) = default;
    CFSGATE_FIELDS(node, link, connected, failed, flaps);
};

/// As this node's corosync counts them.
struct Votes {
    std::uint32_t expected = 0;                ///< of all nodes, and of the QDevice
    std::uint32_t total = 0;                   ///< of this partition
    std::uint32_t needed = 0;                  ///< for quorum
    std::optional<std::string> device;         ///< the QDevice's name
    std::optional<QDeviceFlags> device_flags;  ///< empty if no QDevice is registered
    bool last_man_standing = false;            ///< corosync lowers `expected` when nodes fail
    std::uint32_t device_votes = 0;            ///< 0 if no QDevice is registered
    std::uint32_t own = 0;                     ///< of this node; not sent
    bool quorate = false;                      ///< not sent
    /// By corosync.conf, without the QDevice. The daemon adds it.
    std::optional<std::uint32_t> configured = {};

    CFSGATE_FIELDS(expected, configured, total, needed, device, device_flags, last_man_standing,
                   device_votes);
};

/// One group, as this node sees it.
struct GroupStatus {
    static constexpr const char* kLastLeave = "last_leave";

    GroupState state = GroupState::Unknown;
    std::vector<std::uint32_t> members;
    std::uint64_t leaves = 0;
    std::optional<std::string> last_leave;  ///< the reason, for display
    bool newer_protocol = false;  ///< left until upgraded, because a member uses a newer protocol
    std::uint64_t unsent = 0;
    std::uint64_t queued = 0;                  ///< until the end of a state sync
    std::optional<std::string> waits_for;      ///< the members that delay a state sync, for display
    std::vector<std::uint32_t> plain_members;  ///< cannot read packed messages

    CFSGATE_FIELDS(state, members, leaves, as(last_leave, kLastLeave), newer_protocol, unsent,
                   queued, waits_for, plain_members);
};

struct SequencerStatus {
    std::uint64_t submitted = 0;
    std::uint64_t completed = 0;
    std::uint64_t batches = 0;
    std::uint64_t flushes = 0;
    std::uint64_t oldest_waiting_ms = 0;

    CFSGATE_FIELDS(submitted, completed, batches, flushes, oldest_waiting_ms);
};

/// The common base of ClusterStatus and of the response's `cluster` object.
struct ClusterFacts {
    // For commands that print a part of a response unchanged.
    static constexpr const char* kNodes = "nodes";
    static constexpr const char* kLastVerification = "last_verification";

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
    std::uint64_t awaiting_rotation = 0;  ///< applied here, not answered yet (rotation_gate.h)
    std::uint64_t rotations = 0;          ///< markers that came back since the start
    std::uint64_t in_flight = 0;          ///< own changes that are sent and not delivered
    std::uint64_t held = 0;               ///< own changes that wait to be sent
    std::uint64_t apply_waiting = 0;      ///< ordered, and not applied here yet
    std::uint64_t apply_lag_ms = 0;       ///< age of the oldest of those
    std::vector<NodeStatus> nodes;
    std::optional<std::string> why_not_quorate;  ///< for display
    std::optional<Votes> votes;
    GroupStatus configuration;
    GroupStatus values;
    std::optional<std::uint32_t> last_leader;
    std::optional<Verification> last_verification;

    // 455f11f has the values group only as `status`, 56b277a only as `values`.
    CFSGATE_FIELDS(name, config_version, reload_rejected, as(nodes, kNodes), quorate, quorate_since,
                   why_not_quorate, votes, configuration, as(values, "status"), values,
                   awaiting_rotation, rotations, last_leader,
                   as(last_verification, kLastVerification), in_flight, held, apply_waiting,
                   apply_lag_ms, ack_limit, requires_majority, is_foreign, awaits_sync,
                   is_other_corosync);
};

}  // namespace cfsgate::replication
