// SPDX-License-Identifier: Apache-2.0
// Records whether this node's group is serving, for its claim in the next state sync.
//
// The record is made at the time of use. By the time of the sync, corosync already reports the quorum
// of the joined ring, so nothing could tell then which side had been running.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "replication/core/epoch_types.h"
#include "replication/node/ports.h"

namespace cfsgate::replication {

/// What a group's only member hands to its next process.
struct KeptServing {
    Serving serving;
    std::uint64_t epoch = 0;
    SteadyTime at;
};

/// Threads: the node's.
class ServingRecord {
public:
    /// Serving ends when quorum is lost.
    void on_quorum(Basis basis, const std::vector<NodeId>& ring, SteadyTime now);
    /// A group that has had quorum for a minute is serving, even if it changes nothing.
    void tick(SteadyTime now);

    /// The group has concluded a state sync, or has renewed its epoch.
    void on_concluded(const EpochStart& start);
    void on_established() { is_established_ = true; }
    void on_view();
    /// The others go on, and know better.
    void on_left();
    void on_excluded() { set({}, {}); }
    /// The applier has begun an epoch, with the winner's state.
    void on_begun(const EpochBegun& begun, SteadyTime now);

    /// What a use of quorum at this point of the order counts as.
    Basis basis_of_use() const;
    /// Whether a configuration change at this point would change the record.
    bool awaits_use() const { return basis_of_use() != Basis::None && basis_of_use() != basis_; }
    void on_use(const Serving& use, SteadyTime now);

    /// `lineage` is this node's. A state that has changed without the group does not serve.
    Serving claim(const Lineage& lineage, SteadyTime now) const;

    /// None unless this node serves alone.
    std::optional<KeptServing> to_keep(SteadyTime now) const;
    /// Before the first event. Has no effect after more than a minute.
    void restore(const KeptServing& kept, SteadyTime now);

private:
    void set(const Serving& serving, SteadyTime now);
    Serving current(SteadyTime now) const;

    Basis quorum_ = Basis::None;
    SteadyTime quorate_since_{};
    std::set<NodeId> ring_;
    std::set<NodeId> members_;  ///< of the last concluded epoch
    bool is_syncing_ = false;
    bool is_established_ = false;
    /// From the epoch's members. A slow daemon can apply their last changes after quorum has returned.
    bool is_cut_off_ = false;
    std::optional<std::uint64_t>
        concluded_;          ///< the last epoch, unless this node was cut off since
    bool is_alone_ = false;  ///< in the last epoch

    std::uint64_t epoch_ = 0;
    Basis basis_ = Basis::None;
    std::optional<SteadyTime> locked_at_;
};

}  // namespace cfsgate::replication
