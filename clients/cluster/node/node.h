// SPDX-License-Identifier: Apache-2.0
// Inspects and administers one host. Implementations: this host (system_node.h), another host over
// SSH (ssh_node.h), and the simulator's nodes. No method polls or sleeps; the executor does that.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "clients/cluster/formats/device_state.h"
#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/operations.h"
#include "clients/cluster/model/survey.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

/// What corosync on a node reports at this moment.
struct RingStatus {
    std::uint64_t config_version = 0;
    std::map<unsigned, std::size_t> connected;  ///< by link: the number of other nodes it reaches
};

/// Errors: the cause as the host or SSH reports it, on one line. An unreachable host is an error of
/// every method. Threads: different nodes may be used concurrently.
class Node {
public:
    virtual ~Node() = default;

    virtual Result<NodeFacts> inspect() = 0;
    /// The local node reports its daemon's link state, which is up to five seconds old.
    virtual Result<RingStatus> ring_status() = 0;
    /// Changes nothing.
    virtual Result<ConfigurationTest> test_configuration(const std::string& text) = 0;
    /// Errors: NotFound.
    virtual Result<std::string> read_file(const std::string& path) = 0;
    /// Reads no keys if `key_path` is empty. Another host has `limit` to answer.
    virtual Result<CorosyncFiles> corosync_files(const std::string& key_path,
                                                 std::chrono::seconds limit) = 0;

    /// Returns the operation's product, which is empty for most. Errors: also NotSupported, for an
    /// operation that only the local node performs.
    virtual Result<std::string> perform(const NodeOperation& operation) = 0;
};

/// What this node's daemon reports at this moment.
struct DaemonStatus {
    std::string node;
    bool member = false;
    bool quorate = false;
    bool in_sync = false;          ///< implies `quorate`
    bool is_disconnected = false;  ///< from corosync
    std::string why_not_quorate;
    bool stays_out = false;  ///< although corosync has quorum
    RingStatus ring;
    std::vector<std::string> online;     ///< the members whose daemons are online
    std::vector<std::string> connected;  ///< the members that corosync reaches on any link
    std::vector<std::string> misnamed;   ///< the online members whose hosts have other names
    bool qdevice_votes = false;
    std::uint32_t qdevice_weight = 0;  ///< see ClusterState
};

struct PastConfiguration {
    std::string position;  ///< in the history, such as "#230"
    std::string text;
};

/// The host that runs the command.
class LocalNode : public Node {
public:
    /// `name` is the host name, which can differ from the daemon's. `addresses` is left empty.
    virtual LocalHost installation() = 0;
    /// This host's corosync.conf, outside the cluster file system; empty if it is missing.
    virtual Result<std::string> own_configuration() = 0;
    /// Errors: the daemon does not respond.
    virtual Result<DaemonStatus> daemon_status() = 0;
    /// For each member of this node's partition, by name, as votequorum reports it.
    virtual Result<std::map<std::string, DeviceState>> qdevice_states() = 0;
    /// The config version that each member's daemon has announced. pmxcfs announces none, but an
    /// entry can remain from the time when the node ran cfsgate.
    virtual std::map<std::string, std::uint64_t> announced_versions() = 0;

    virtual TreeFiles tree() = 0;
    /// The cluster file system of a stopped daemon. Errors: those of read_own_tree().
    virtual Result<store::MemoryTree> offline_tree() = 0;
    /// Versions of corosync.conf in the cluster file system, newest first.
    virtual std::vector<PastConfiguration> past_configurations(std::size_t count) = 0;

    virtual bool is_running(const Guest& guest) = 0;
    /// The numeric addresses of a name. Errors: NotFound.
    virtual Result<std::vector<std::string>> resolve_name(const std::string& name) = 0;
    /// The local address from which packets are sent to `host`. Errors: NotFound.
    virtual Result<std::string> source_address(const std::string& host) = 0;
    virtual Result<std::string> random_bytes(std::size_t count) = 0;
};

}  // namespace cfsgate::clients
