// SPDX-License-Identifier: Apache-2.0
// The values that a joining host and a member exchange through a JoinEndpoint. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "store/base/fields.h"

namespace cfsgate::clients {

/// The program that changes the node list on a member.
enum class MemberSoftware : std::uint8_t { None, Cfsgate, Pvecm };

/// A member and its cluster. With MemberSoftware::None, only the clock and the shell are known.
struct JoinInfo {
    MemberSoftware software = MemberSoftware::None;
    std::string node;      ///< the member's name; empty on a pmxcfs node
    bool in_sync = false;  ///< it is quorate and has the cluster's current state
    /// The cluster's corosync.conf; none on a standalone host. The Proxmox VE API reports only the
    /// totem section, the node list and the QDevice, so install JoinGrant::configuration instead.
    std::optional<std::string> configuration;
    /// The nodes whose corosync it reaches, itself included; empty if that is unknown.
    std::set<std::string> connected;
    bool qdevice_votes = false;  ///< known only for cfsgate
    /// Its own commands remove and restore the QDevice when the node list changes.
    bool suspends_qdevice = false;
    std::int64_t clock_ahead = 0;  ///< seconds by which its clock is ahead of this host's
    std::string shell_output;      ///< what root's shell adds to the output of each SSH command
    std::set<std::uint64_t> vmids;
    std::string storages;       ///< storage.cfg; empty if it is missing
    std::string datacenter;     ///< datacenter.cfg; the Proxmox VE API reports only `next-id`
    bool has_firewall = false;  ///< the Proxmox VE firewall is known to be enabled in the cluster

    /// The join protocol converts the other members: see encode_info().
    CFSGATE_FIELDS(node, in_sync, qdevice_votes, suspends_qdevice, has_firewall);
};

/// The two ends of one corosync link.
struct LinkProbe {
    std::string member_address;   ///< empty: the member does not answer probe packets
    std::string joining_address;  ///< empty: the member sends none
};

/// The result of sending probe packets in one direction.
struct LinkReport {
    unsigned sent = 0;
    unsigned answered = 0;
    double median_ms = 0;     ///< round-trip time
    double worst_ms = 0;      ///< p99 of the round-trip time
    bool large_pass = false;  ///< packets as large as corosync's were answered

    double loss() const { return sent == 0 ? 1 : 1 - static_cast<double>(answered) / sent; }

    CFSGATE_FIELDS(sent, answered, median_ms, worst_ms, large_pass);
};

/// Whether the node list already had the node when the join was planned.
enum class Admission : std::uint8_t { NewNode, Rejoin };

/// The files that corosync needs on a node that has been added to the node list.
struct JoinGrant {
    std::string configuration;
    std::string authkey;
};

/// A node in the node list. The address tells it from another host that took the name first.
struct MemberIdentity {
    std::string name;
    std::string address;  ///< on any of its links; never empty

    bool operator==(const MemberIdentity&) const = default;
};

}  // namespace cfsgate::clients
