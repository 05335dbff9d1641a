// SPDX-License-Identifier: Apache-2.0
// What a member says about its state in a state sync. winner.h draws the conclusions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "replication/core/lineage.h"
#include "replication/core/view.h"

namespace cfsgate::replication {

/// The configured votes of each node, without a QDevice.
using Voters = std::map<NodeId, std::uint32_t>;
bool is_majority_of(const Voters& voters, const std::set<NodeId>& nodes);
void put_voters(ByteWriter& out, const Voters& voters);
Voters take_voters(ByteReader& in);
std::set<NodeId> take_nodes(ByteReader& in);

/// The part of corosync's configuration that defines a majority.
struct Electorate {
    std::uint64_t config_version = 0;
    std::uint64_t home = 0;  ///< a hash of the cluster's name
    Voters voters;
};
void put_electorate(ByteWriter& out, const Electorate& electorate);
Electorate take_electorate(ByteReader& in);

/// The last established epoch that a state has been through.
struct Rank {
    /// Names a series of epochs, each established with a majority of the previous one's voters.
    std::uint64_t founding = 0;
    std::uint64_t number = 0;  ///< grows within a founding
    Version sealed = {};       ///< in that epoch, known to be a prefix of the agreed order
    /// The last configuration change that the state held in that epoch. It stands for "acknowledged
    /// by a majority", which no node can know after a crash.
    Version protected_change = {};
    Voters voters = {};

    friend bool operator==(const Rank&, const Rank&) = default;
};

/// The last epoch that a node has helped to establish. It stays on its node.
struct Promise {
    std::uint64_t founding = 0;
    std::uint64_t number = 0;  ///< 0: the store is new, or was restored

    friend bool operator==(const Promise&, const Promise&) = default;
};

/// What a node stores about its state.
struct Standing {
    Lineage lineage = {};
    std::optional<Rank> rank = {};
    Promise promise = {};

    /// Records a change in the lineage's last epoch, which must exist.
    void note_change(Version version, NodeId writer, bool is_configuration);

    friend bool operator==(const Standing&, const Standing&) = default;
};
void put_standing(ByteWriter& out, const Standing& standing);
Standing take_standing(ByteReader& in);
/// As the lineage file's format 2 has it, without the digests and the offset.
Standing take_standing_2(ByteReader& in);

/// How a group has used its quorum since it gained it. Saves do not count, or one save at boot would
/// displace a survivor's week.
struct Activity {
    bool holds_locks = false;  ///< it has written an HA lock within the lock's lease
    bool is_running = false;   ///< it has had real quorum for ten minutes, or with an HA lock
    /// Its members since it gained real quorum. Against one that has left, it counts as running.
    std::set<NodeId> witnesses = {};
    bool has_served = false;  ///< with any quorum, so Proxmox VE may have started its guests

    friend bool operator==(const Activity&, const Activity&) = default;
};

struct Claim : Standing {
    Activity activity = {};
    std::string cluster_id = {};  ///< empty if the state has none, or is not worth protecting
    Electorate electorate = {};
    bool is_durable = false;
    bool wants_reports = false;  ///< it acknowledges changes when a majority has flushed them
};
using Claims = std::map<Member, Claim>;

std::string encode_claim(const Claim& claim);
/// Ignores trailing bytes, which a later version may add. Errors: BadMessage.
Result<Claim> decode_claim(std::string_view bytes);

}  // namespace cfsgate::replication
