// SPDX-License-Identifier: Apache-2.0
// What is known about a cluster, as seen from the node that runs a command.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/model/action.h"
#include "clients/cluster/model/high_availability.h"
#include "clients/cluster/model/root_ssh.h"

namespace cfsgate::clients {

/// The certificate database of corosync-qdevice.
inline constexpr const char* kDeviceKeys = "/etc/corosync/qdevice/net/nssdb";

/// Exists while pvedaemon and pveproxy may have an outdated certificate. A reboot deletes it.
inline constexpr const char* kApiReloadMarker = "/run/cfsgate-api-reload";

enum class Health : std::uint8_t { Unknown, Up, Down };

/// What only the node itself can report: the result of Node::inspect().
struct NodeFacts {
    Health corosync = Health::Unknown;
    std::uint64_t config_version = 0;     ///< that corosync has loaded; 0: unknown
    std::vector<std::string> interfaces;  ///< the addresses of all interfaces
    bool has_qdevice_package = false;
    bool has_qdevice_certificate = false;
    bool runs_qdevice = false;
    bool has_qnetd_package = false;
    std::vector<std::string> qnetd_clusters;  ///< with nodes connected to its corosync-qnetd
    RootSsh ssh;
};

/// What corosync on a node makes of a corosync.conf.
struct ConfigurationTest {
    std::string rejection;        ///< empty: it is accepted
    std::string key_fingerprint;  ///< SHA-256 of the authkey file that it names; empty: unknown
};

struct NodeState {
    Health daemon = Health::Unknown;    ///< for another node: it is online in the cluster
    Health corosync = Health::Unknown;  ///< for another node: it is connected to this one
    Health ssh = Health::Unknown;       ///< from this node; Unknown until it is inspected
    std::string ssh_error;
    std::optional<NodeFacts> facts;        ///< set if it was inspected
    std::optional<HaState> ha;             ///< set if it has HA services
    std::optional<bool> has_qdevice_vote;  ///< set if votequorum has reported it
    ConfigurationTest test;  ///< of the plan's final corosync.conf, if the node was asked
};

/// The paths outside the current store that can hold secrets of the cluster.
struct StateCopies {
    std::vector<std::string> set_aside;  ///< ForgetStore deletes these
    std::vector<std::string> own;        ///< the node's data from before it joined
    std::vector<std::string> unknown;    ///< not in the catalog of the state directory
};

/// The installation on this host.
struct LocalHost {
    std::string name;
    std::vector<std::string> addresses;       ///< of its name, except loopback addresses
    std::string unit;                         ///< the systemd unit of the daemon; empty: none
    std::string unit_error = {};              ///< set if systemd has not answered
    bool has_corosync = false;                ///< the package is installed
    bool has_key = false;                     ///< /etc/corosync/authkey exists
    std::optional<std::string> file;          ///< its own corosync.conf
    std::string key_path;                     ///< the authkey that `file` names
    std::optional<std::string> key;           ///< the content of `key_path`
    std::optional<std::uint64_t> free_bytes;  ///< in the state directory
    bool is_leaving = false;                  ///< a backup of SeparateStore exists
    bool is_proxmox = false;                  ///< Proxmox VE is installed
    bool is_api_reload_pending = false;       ///< kApiReloadMarker exists
    StateCopies copies = {};
};

struct ClusterState {
    Moment now = 0;
    LocalHost local;
    /// By name: this node, the members, and other hosts that were inspected.
    std::map<std::string, NodeState> nodes;

    /// corosync.conf in the cluster file system. It has the node list and the votes.
    std::optional<std::string> configuration;
    bool member = false;     ///< the daemon runs in cluster mode
    bool quorate = false;    ///< possibly only because quorum is forced
    bool in_sync = false;    ///< quorate, and the state sync is complete
    bool stays_out = false;  ///< although corosync has quorum
    /// Every online member has loaded `configuration`. False after an interrupted change.
    bool config_applied = true;
    std::string why_not_applied;
    std::vector<std::string> misnamed;  ///< the online members whose hosts have other names
    bool qdevice_votes = false;         ///< for this node
    std::uint32_t qdevice_weight = 0;   ///< its votes according to votequorum; 0: unknown
    /// The saved corosync.conf of a suspended QDevice; empty if only its certificate is saved.
    std::optional<std::string> saved_qdevice;
    std::string kept_configuration;  ///< by the operation log of a killed command; see Plan

    std::vector<std::string> guests;  ///< the VMIDs in this node's cluster file system
    std::string guests_error;         ///< why `guests` is unknown; empty: it is known
    std::vector<std::string> files;   ///< the top-level files of a standalone node

    /// All unknown if there is no such node.
    const NodeState& node(const std::string& name) const;
    const NodeState& self() const { return node(local.name); }
    /// This node's facts; all empty if it was not inspected.
    const NodeFacts& own_facts() const;
    /// Whether this node's daemon responds.
    bool has_daemon() const { return self().daemon == Health::Up; }
    bool is_online(const std::string& name) const { return node(name).daemon == Health::Up; }
    /// Whether its votes count. That does not require its daemon.
    bool is_connected(const std::string& name) const { return node(name).corosync == Health::Up; }

    /// The node list; empty if `configuration` is missing or invalid.
    std::vector<ListedNode> members() const;
    /// The online members, except this node.
    std::vector<Target> others_online() const;
    /// Local for this node's name, otherwise SSH.
    Target target(const std::string& name) const;
    /// The key of a local or SSH target in `nodes`.
    const std::string& name_of(const Target& target) const;
};

/// The node list of a corosync.conf; empty if the text is invalid.
std::vector<ListedNode> members_in(const std::string& configuration);
/// The node's address on its first link, or its name.
std::string address_of(const ListedNode& member);

}  // namespace cfsgate::clients
