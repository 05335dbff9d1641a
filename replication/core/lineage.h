// SPDX-License-Identifier: Apache-2.0
// The epochs that a replica's state has passed through, and the rank that they give it.
// docs/internals/epochs.md explains the rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "store/base/bytes.h"
#include "store/base/ids.h"

namespace cfsgate::replication {

/// The configured votes of each node, without a QDevice.
using Voters = std::map<NodeId, std::uint32_t>;
bool is_majority_of(const Voters& voters, const std::set<NodeId>& nodes);

/// What allowed changes in an epoch. Stored, and ordered by strength.
enum class Basis : std::uint8_t { None, Local, Forced, Quorum };

/// The changes from `first` up to the next run came from one node.
struct WriterRun {
    Version first;
    NodeId writer;

    friend bool operator==(const WriterRun&, const WriterRun&) = default;
};

/// The changes between two state syncs, or those of one run in local mode.
struct LineageEpoch {
    std::uint64_t id = 0;
    Version start;           ///< before its first change
    std::uint32_t time = 0;  ///< of its start
    Basis basis = Basis::None;
    bool is_established = false;  ///< a majority has recorded its number
    bool is_mixed = false;        ///< pmxcfs or an older cfsgate took part
    bool follows_outage = false;  ///< no member with this state had kept quorum until its start
    /// The two sides of a partition can apply different last changes before either notices it.
    std::vector<WriterRun> tail = {};

    friend bool operator==(const LineageEpoch&, const LineageEpoch&) = default;
};

struct Lineage {
    std::uint64_t authority = 0;  ///< the time of `recover --authoritative`
    std::uint64_t number = 0;     ///< of the last established epoch; 0: this state has no rank
    Version confirmed;            ///< in that epoch, known to be a prefix of the agreed order
    bool has_had_quorum = false;  ///< after that epoch
    std::uint64_t home = 0;       ///< a hash of the cluster's name in that epoch
    Voters voters;                ///< of that epoch
    /// Nodes that were removed without the consent of a majority, and the number before that.
    std::set<NodeId> abandoned;
    std::uint64_t abandoned_at = 0;
    std::vector<LineageEpoch> epochs;  ///< oldest first

    friend bool operator==(const Lineage&, const Lineage&) = default;
};

void put_voters(ByteWriter& out, const Voters& voters);
Voters take_voters(ByteReader& in);
void put_lineage(ByteWriter& out, const Lineage& lineage);
/// Valid if the reader has not failed.
Lineage take_lineage(ByteReader& in);

/// Drops the previous epoch if it says nothing, and the oldest ones.
void append_epoch(Lineage& lineage, LineageEpoch epoch);
/// Raises the basis of the last epoch. False if it was that strong already.
bool raise_basis(Lineage& lineage, Basis basis);
/// Records the writer of a change in the last epoch.
void note_writer(Lineage& lineage, Version version, NodeId writer);

/// A state: its lineage and its version.
struct LineageTip {
    const Lineage& lineage;
    Version version;
};

bool share_an_epoch(const Lineage& one, const Lineage& other);
/// The last version that both states have passed through. None if they share no epoch.
std::optional<Version> common_version(LineageTip one, LineageTip other);
/// For states that share no epoch: the version since which both lineages record every change, so that
/// the later changes differ. None if one of them is empty.
std::optional<Version> recorded_since(const Lineage& one, const Lineage& other);
/// The epoch since which the state has been changed only in local mode or under forced quorum, and
/// has reached no older member. Null if there are no such changes.
const LineageEpoch* first_solitary_epoch(LineageTip tip);

}  // namespace cfsgate::replication
