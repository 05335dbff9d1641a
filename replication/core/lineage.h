// SPDX-License-Identifier: Apache-2.0
// The history of a replica's state, in enough detail to tell whether another state contains its
// configuration changes.
//
// An *epoch* is the time between two state syncs, or one run in local mode. All members of an epoch
// start from the same state and apply the same changes in the same order. Two states that share an
// epoch therefore have the same history up to the earlier end of that epoch. There is one exception:
// each side of a partition can apply its own last messages before it notices. An epoch records the
// writers of its last changes for that case.
//
// A *lineage* lists the epochs in which a state's configuration changed, and its most recent ones.
// Restarts and heartbeats therefore do not push a change out of it. It travels with the state: all
// members adopt the winner's. docs/internals/epochs.md has a worked example.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "store/base/bytes.h"
#include "store/base/ids.h"

namespace cfsgate::replication {

/// What allows changes. Stored, and ordered by strength. Quorum is real, but that of half of the votes
/// or fewer, as with a QDevice or `two_node`. Older releases store Majority as Quorum.
enum class Basis : std::uint8_t { None, Local, Forced, Quorum, Majority };
Basis take_basis(ByteReader& in);

/// The changes from `first` up to the next run came from one node.
struct WriterRun {
    Version first;
    NodeId writer;

    friend bool operator==(const WriterRun&, const WriterRun&) = default;
};

struct Epoch {
    std::uint64_t id = 0;
    Version start = {};           ///< before its first change
    Version end = {};             ///< after the last one that this state has applied
    Version last_change = {};     ///< its last configuration change; 0 if it has none
    NodeId author = {};           ///< of its first configuration change; 0 while that is unknown
    std::uint32_t time = 0;       ///< of its start
    Basis basis = Basis::None;    ///< its first one, or a weaker one under which it accepted a save
    bool is_established = false;  ///< a majority has recorded its number
    bool is_mixed = false;        ///< pmxcfs or an older cfsgate took part
    std::vector<WriterRun> tail = {};
    std::uint64_t digest = 0;  ///< of the configuration at its start; 0 if unknown
    bool has_moved_guest = false;

    friend bool operator==(const Epoch&, const Epoch&) = default;
};

struct Lineage {
    std::uint64_t authority = 0;  ///< the time of `recover --authoritative`
    std::uint64_t home = 0;       ///< a hash of the cluster's name in the last established epoch
    bool is_emptied = false;      ///< it began with an empty store, and has had no rank since
    /// Up to this version, other replicas may have shared the state without recording its epochs.
    Version unrecorded = {};
    std::vector<Epoch> epochs = {};  ///< oldest first
    std::uint64_t digest = 0;        ///< of the present configuration; 0 if unknown
    /// How much higher pmxcfs's version would be, because it lets the highest one win every sync.
    /// Without this, an absent node that has a loser's state could win later.
    std::uint64_t version_offset = 0;

    /// The last configuration change; 0 if there is none.
    Version last_change() const;

    friend bool operator==(const Lineage&, const Lineage&) = default;
};

/// Without the digests and the offset, which put_standing() adds.
void put_lineage(ByteWriter& out, const Lineage& lineage);
/// Valid if the reader has not failed.
Lineage take_lineage(ByteReader& in);

/// For a state whose history is unknown. Only states that adopt this lineage contain it, so `id`
/// must be new.
Lineage lineage_of_unknown_state(std::uint64_t id, Version version);
/// Starts an epoch at `epoch.start`, and drops what is no longer needed.
void append_epoch(Lineage& lineage, Epoch epoch);
/// Records a change in the last epoch, which must exist.
void note_change(Lineage& lineage, Version version, NodeId writer, bool is_configuration);

bool share_an_epoch(const Lineage& one, const Lineage& other);
/// The last version that both states are known to have passed through; 0 if there is none.
Version common_version(const Lineage& one, const Lineage& other);
/// Whether the state `one` has the changes that `other` has up to `version`.
bool contains(const Lineage& one, const Lineage& other, Version version);
/// Whether `one` has configuration changes that `other` lacks, and that have a net effect. Missing
/// evidence counts as a change.
bool has_own_saves(const Lineage& one, const Lineage& other);
/// The version after which `loser` has accepted changes in an epoch that `winner` never had. None if
/// it was only away, even with a last change in flight, and none without proof: a lineage forgets
/// epochs, and older members record none.
std::optional<Version> split_brain_since(const Lineage& loser, const Lineage& winner);
/// Whether the configuration may have changed after the lower and up to the higher version.
bool has_changed_between(const Lineage& lineage, Version one, Version other);
/// The epoch since which the state has been changed only in local mode or under forced quorum, and
/// has reached no older member. Null if there are no such changes.
const Epoch* first_solitary_epoch(const Lineage& lineage);

}  // namespace cfsgate::replication
