// SPDX-License-Identifier: Apache-2.0
// Records how active this node's group is, for its claim in the next state sync.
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
struct KeptActivity {
    Activity activity;
    std::uint64_t epoch = 0;
    SteadyTime at;
};

/// Threads: the node's.
class ActivityRecord {
public:
    /// Running ends with real quorum, and the locks end with any quorum.
    void on_quorum(Basis basis, const std::vector<NodeId>& ring, SteadyTime now);
    /// A group that has had real quorum for ten minutes is running, even without HA.
    void tick(SteadyTime now);

    /// The group has concluded a state sync, or has renewed its epoch.
    void on_concluded(const EpochStart& start);
    void on_established();
    void on_view();
    /// The others go on, and know better.
    void on_left();
    /// The applier has begun an epoch, with the winner's state.
    void on_begun(const EpochBegun& begun, SteadyTime now);

    /// What an HA lock at this point of the order counts as.
    Basis basis_of_use() const;
    void on_lock(Basis use, SteadyTime now);

    /// `lineage` is this node's. A state that has changed without the group is idle.
    Activity claim(const Lineage& lineage, SteadyTime now) const;

    /// None unless this node is its group's only member, and has quorum.
    std::optional<KeptActivity> to_keep(SteadyTime now) const;
    /// Before the first event. Has no effect after more than a minute.
    void restore(const KeptActivity& kept, SteadyTime now);

private:
    void set(const Activity& activity, SteadyTime now);
    Activity current(SteadyTime now) const;
    Basis basis_of_service() const;
    void apply_quorum();

    Basis quorum_ = Basis::None;
    SteadyTime real_quorum_since_{};
    std::set<NodeId> ring_;
    std::set<NodeId> members_;  ///< of the last concluded epoch
    bool is_syncing_ = false;
    bool is_established_ = false;
    /// From the epoch's members. A slow daemon can apply their last changes after quorum has returned.
    bool is_cut_off_ = false;
    /// The last epoch, unless this node was cut off since.
    std::optional<std::uint64_t> concluded_;

    std::uint64_t epoch_ = 0;  ///< the last one that the applier has begun
    Activity activity_;
    SteadyTime locked_at_{};
};

}  // namespace cfsgate::replication
