// SPDX-License-Identifier: Apache-2.0
// Checks the properties of tests/model/checks.py on the daemons of a story. It keeps its own record
// of who serves and of what a majority has acknowledged, and reads no claim.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/vote_quorum.h"

namespace cfsgate::simulation {

struct NodeView {
    bool is_up = false;  ///< its daemon
    bool is_synced = false;
    bool shows_quorum = false;
    bool began_empty = false;  ///< its state has no common past with the original one
    bool is_emptied = false;   ///< and has no rank yet
    Ring excluded_by;
    replication::Basis quorum = replication::Basis::None;
    VoteConfig config;
    const Step* tree = nullptr;
    std::set<std::string> changes;  ///< each configuration change creates a file
    /// With their places in the order, which the two sides of a partition can choose differently.
    std::set<std::pair<std::string, InodeNumber>> history;
    replication::Standing stored;  ///< as of the last epoch or seal

    bool is_established() const {
        return !stored.lineage.epochs.empty() && stored.lineage.epochs.back().is_established;
    }
};
using NodeViews = std::vector<NodeView>;

/// The members of the ring that are in sync.
Ring group_in(const Ring& ring, const NodeViews& views);

/// The checks throw Broken.
class Referee {
public:
    explicit Referee(std::size_t count) : facts_(count) {}

    /// The group in `ring` has changed the configuration, or has written an HA lock.
    void note_use(const Ring& ring, const NodeViews& views, bool is_lock);
    /// The group is about to change anything; `name` is empty unless that is the configuration.
    void note_change(const Ring& group, const NodeViews& views, const std::string& name);
    void note_acknowledgement(const std::string& name, const Ring& group, const NodeView& writer);
    /// The daemon has run for longer than the lease of a lock.
    void note_idle_time(std::size_t node, bool has_quorum);
    void note_stop(std::size_t node, bool keeps_serving);
    void note_store_fault(std::size_t node, bool loses_lineage);
    void note_rejoin(std::size_t node);
    void note_new_voters() { is_undisturbed_ = false; }

    void check_takeover(std::size_t node, const Takeover& takeover, bool is_winner_emptied);
    /// Checks what the ring's daemons have made of `before`, once they are quiet.
    void check_ring(const Ring& ring, const NodeViews& before, const NodeViews& after);

private:
    /// Holds HA locks, and the quorum that was used; ordered by strength.
    using Strength = std::pair<bool, replication::Basis>;
    using Founding = std::pair<std::uint64_t, std::uint64_t>;  ///< with the authority
    struct Facts {
        Strength serving;
        bool has_idled = false;  ///< with quorum, which it has kept since
        bool rejoins = false;
        Ring group;
        std::uint64_t epoch = 0;
        bool has_had_quorum = false;  ///< in that epoch
        /// That of the epoch's start, or else of its first change.
        replication::Basis basis = replication::Basis::None;
        std::set<std::string> vouched;
        std::set<std::string> forks;
    };
    struct Sync {
        const Ring& ring;
        const NodeViews& before;
        const NodeViews& after;
        Ring group;
        Ring contenders;

        const NodeView& served() const { return after[group.front()]; }
        bool has_one_founding(const NodeViews& views) const;
        /// Whether a contender had stayed out for this one.
        bool is_awaited(std::size_t node) const;
    };

    void check_members(const Sync& sync) const;
    void check_running_side(const Sync& sync) const;
    void check_earlier_choice(const Sync& sync) const;
    void check_highest_version(const Sync& sync) const;
    void check_intact_store(const Sync& sync) const;
    void check_epoch(const Sync& sync) const;
    void pass_on(const Sync& sync);
    Strength strength_of(const Sync& sync, std::size_t node) const;
    /// Whether `ahead` has all changes of `behind`, and a further one with real quorum.
    bool continues(const NodeView& ahead, const NodeView& behind) const;

    std::vector<Facts> facts_;
    std::set<std::string> real_changes_;
    std::map<std::string, Founding> acknowledged_;
    bool has_all_lineages_ = true;
    bool is_undisturbed_ = true;  ///< by store faults, rejoins and new voters
};

}  // namespace cfsgate::simulation
