// SPDX-License-Identifier: Apache-2.0
// This node's knowledge of its cluster, for `.members` and for `status`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replication/cluster_states.h"
#include "store/base/ids.h"

namespace cfsgate::replication {

struct NodeStatus {
    NodeId id;
    std::string name;
    std::uint32_t votes = 0;
    std::vector<std::string> addresses;               ///< of its links, as configured
    bool online = false;                              ///< a member of the values group
    std::string ip;                                   ///< as the node itself says; empty: unknown
    std::optional<std::uint32_t> offline_since = {};  ///< seconds since 1970
    /// `.members` shows this as online: while this node is out of the group, it stays as it was.
    bool in_last_view = false;
};

struct Votes {
    std::uint32_t expected = 0;
    std::uint32_t total = 0;
    std::uint32_t needed = 0;                  ///< the quorum
    std::string device;                        ///< of the quorum device; empty: none
    std::optional<QDeviceFlags> device_flags;  ///< empty if no QDevice is registered
    bool shrinks = false;  ///< corosync expects fewer by itself when nodes fail (last_man_standing)
    std::uint32_t device_votes = 0;
};

/// One group, as this node sees it.
struct GroupStatus {
    GroupState state = GroupState::Disconnected;
    std::vector<NodeId> members;
    std::uint64_t leaves = 0;
    std::string last_leave;       ///< why; empty: never
    bool newer_protocol = false;  ///< left until upgraded, because a member uses a newer protocol
    std::uint64_t unsent = 0;
    std::uint64_t queued = 0;  ///< waits for the end of a state sync
    std::string waits_for;     ///< whom a state sync waits for, and for how long; empty: nobody
    /// Those for which nobody sends packed messages: pmxcfs, and older versions of this program.
    std::vector<NodeId> plain_members = {};
};

struct ClusterStatus : ClusterFacts {
    std::uint64_t info_version = 0;    ///< one more for each change of what `.members` shows
    std::uint32_t expected_votes = 0;  ///< that corosync.conf sets; 0: those of all nodes
    std::vector<NodeStatus> nodes;
    NodeId self;
    bool cannot_sync = false;  ///< and it will not be until its store works again
    std::string why_not_quorate;
    std::optional<Votes> votes;
    GroupStatus configuration;
    GroupStatus values;
    std::optional<NodeId> last_leader;
    std::optional<Verification> last_verification;
    /// When the oldest own change without a response was submitted.
    std::optional<std::chrono::steady_clock::time_point> oldest_waiting;
    bool has_new_stores = false;  ///< as AckLimit::NewStores, whatever the ack option
};

/// By corosync.conf; 0: the list of nodes is not known yet.
struct ConfiguredVotes {
    std::uint32_t all = 0;  ///< that corosync expects, without a quorum device
    std::uint32_t own = 0;
};
ConfiguredVotes configured_votes(const ClusterStatus& status);
/// How many nodes that are online now may fail, whichever they are, without the others losing quorum.
std::uint32_t nodes_that_may_fail(const ClusterStatus& status);

}  // namespace cfsgate::replication
