// SPDX-License-Identifier: Apache-2.0
// Checks the properties of tests/model/checks.py and comparison.py on the daemons of a story. It keeps
// its own record of who is active and of what a majority has acknowledged, and reads no claim.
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
    std::uint64_t version_on_pmxcfs() const {
        return tree->version + stored.lineage.version_offset;
    }
};
using NodeViews = std::vector<NodeView>;

/// The members of the ring that are in sync.
Ring group_in(const Ring& ring, const NodeViews& views);

/// The checks throw Broken.
class Referee {
public:
    explicit Referee(std::size_t count) : facts_(count) {}

    /// The group in `ring` has written an HA lock.
    void note_lock(const Ring& ring, const NodeViews& views);
    /// The group is about to save this file. Only the quorum of this moment counts, not any label.
    void note_change(const Ring& group, const NodeViews& views, const std::string& name);
    void note_acknowledgement(const std::string& name, const Ring& group, const NodeView& writer);
    /// The daemon has run for more than ten minutes.
    void note_idle_time(std::size_t node);
    void note_stop(std::size_t node, bool keeps_activity);
    void note_store_fault(std::size_t node, bool loses_lineage);
    void note_new_voters() { is_undisturbed_ = false; }
    /// A minority can write, by forced quorum, local mode or corosync's configuration.
    void note_minority() { has_minority_run_ = true; }

    void check_takeover(std::size_t node, const Takeover& takeover, bool is_winner_emptied);
    /// Checks what the ring's daemons have made of `before`, once they are quiet.
    void check_ring(const Ring& ring, const NodeViews& before, const NodeViews& after);

private:
    /// Holds HA locks, and is running; ordered.
    using Level = std::pair<bool, bool>;
    using Founding = std::pair<std::uint64_t, std::uint64_t>;  ///< with the authority
    struct Activity {
        bool holds_locks = false;
        bool is_running = false;
        std::set<std::size_t> witnesses;
    };
    struct Facts {
        Activity activity;
        bool has_idled = false;  ///< with real quorum, which it has kept since
        Ring group;
        std::uint64_t epoch = 0;
        bool has_had_quorum = false;  ///< in that epoch
        std::set<std::string> vouched;
        std::set<std::string> forks;
    };
    struct Sync {
        const Ring& ring;
        const NodeViews& before;
        const NodeViews& after;
        Ring group;

        const NodeView& served() const { return after[group.front()]; }
        bool has_one_founding() const;
    };
    class Comparison;

    void check_against_pmxcfs(const Sync& sync) const;
    static void check_intact_store(const Sync& sync);
    void check_epoch(const Sync& sync) const;
    void pass_on(const Sync& sync);

    std::vector<Facts> facts_;
    std::set<std::string> majority_changes_;   ///< corosync listed a majority of the voters
    std::set<std::string> protected_changes_;  ///< an established epoch has had them
    std::map<std::string, Founding> acknowledged_;
    std::set<std::string> displaced_;  ///< since the last check of a ring
    bool has_all_lineages_ = true;
    bool is_undisturbed_ = true;  ///< by store faults and new voters
    bool has_minority_run_ = false;
};

}  // namespace cfsgate::simulation
