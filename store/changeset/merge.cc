// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/merge.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "store/changeset/change_set.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

using MergeAction = MergedPath::Action;

std::string_view change_between(const std::optional<Fingerprint>& was,
                                const std::optional<Fingerprint>& is) {
    if (was == kUnknownAncestor) return is ? "present" : "absent";
    if (was == is) return "unchanged";
    if (!was) return "created";
    return is ? "modified" : "deleted";
}

/// One more than the length of the longest of `choices` that contains the path; 0 if none does.
std::size_t choice_strength(const std::vector<std::string>& choices, const std::string& path) {
    std::size_t strength = 0;
    for (const std::string& choice : choices) {
        if (is_within(path, choice)) strength = std::max(strength, choice.size() + 1);
    }
    return strength;
}

class ForkMerger {
public:
    ForkMerger(const PathListing& cluster, const PathListing& fork, const ChangedPaths& changes,
               const MergeChoices& choices, const ClusterFacts& facts)
        : cluster_(cluster),
          fork_(fork),
          changes_(changes),
          choices_(choices),
          facts_(facts),
          cluster_guests_(guest_paths_in(cluster)),
          fork_guests_(guest_paths_in(fork)) {}

    ForkMerge run() {
        for (const auto& [path, ancestor] : changes_) add(path, ancestor);
        add_deleted_guests();
        ForkMerge merge;
        // One conflict can make another change impossible.
        for (std::size_t before = SIZE_MAX; before != applied().size();) {
            before = applied().size();
            merge.double_guests = check_guests();
            check_guest_references();
            merge.plan = make_plan(cluster_, fork_, proposal(), facts_);
            for (const LeftPath& left : merge.plan.left) refuse(left.path, left.why);
        }
        merge.plan.left.clear();
        for (const auto& [vmid, path] : displaced_guests_) {
            const bool is_other = is_other_guest(vmid);
            paths_[path] = {path, "deleted", "present", MergeAction::Apply,
                            is_other ? "the fork's guest replaces it" : "the guest moves"};
            if (!is_other) continue;
            merge.plan.refuse(PlanRefusal::Check::OtherGuest,
                              "this would delete the cluster's guest " + std::to_string(vmid) +
                                  ", because each side has created one with that VMID");
        }
        for (auto& entry : paths_) merge.paths.push_back(std::move(entry.second));
        return merge;
    }

private:
    void add(const std::string& path, const std::optional<Fingerprint>& ancestor) {
        if (const auto guest = parse_guest_path(path); guest && ancestor) {
            older_guests_.insert(guest->vmid);
        }
        const auto in_fork = fingerprint_of(entry_at(fork_, path));
        const auto in_cluster = fingerprint_of(entry_at(cluster_, path));
        const bool was_file = ancestor != kDirectoryFingerprint;
        const bool is_file = in_cluster && in_cluster != kDirectoryFingerprint;
        if (was_file && !in_fork && !is_file) gone_.insert(path);
        if (in_fork == in_cluster) return;
        paths_[path] = {path, change_between(ancestor, in_fork),
                        change_between(ancestor, in_cluster),
                        is_kept(path) ? MergeAction::Keep : MergeAction::Apply};
        if (choice_strength(choices_.on_trial, path) > 0)
            refuse_unless_taken(path, "the fork has it from an unconfirmed trial or its rollback");
        if (in_cluster == ancestor || has_trait(path, PathTrait::OnlyGrows)) return;
        refuse_unless_taken(path, ancestor == kUnknownAncestor
                                      ? "the sides differ, and neither is known to be right"
                                      : "both sides have changed it");
    }

    Proposal proposal() const {
        Proposal wanted{
            .paths = applied(), .credentials = choices_.credentials, .move_guests = true};
        // What the cluster has not changed, it has not revoked.
        wanted.may_revive_logins = true;
        for (const std::string& path : applied()) {
            if (std::ranges::count(kLoginFiles, path) > 0 &&
                paths_.at(path).in_cluster != "unchanged")
                wanted.may_revive_logins = false;
            // State that only the fork has changed is not rewound.
            if (has_trait(path, PathTrait::OnlyByName)
                    ? is_named(path)
                    : is_taken(path) || classify_path(path) == PathClass::State) {
                wanted.named.insert(path);
            }
            // Only this node is known to have been on the fork's side.
            if (const auto guest = parse_guest_path(path);
                guest && guest->node == facts_.node && paths_.at(path).in_cluster == "unchanged") {
                wanted.rewound_at.emplace(guest->vmid, choices_.displaced_at);
            }
            if (const auto moved = deleted_guests_.find(path); moved != deleted_guests_.end())
                wanted.paths.insert(moved->second);
            if (fork_.contains(path) && fork_.at(path).is_directory()) continue;
            for (const auto& entry : below(cluster_, path)) {
                if (!is_routine_path(entry.first)) continue;
                wanted.paths.insert(entry.first);
                wanted.named.insert(entry.first);
            }
        }
        for (const auto& guest : displaced_guests_) wanted.paths.insert(guest.second);
        return wanted;
    }

    bool is_taken(const std::string& path) const {
        return choice_strength(choices_.take, path) > 0;
    }
    bool is_named(const std::string& path) const {
        return std::ranges::count(choices_.take, path) > 0;
    }
    bool is_kept(const std::string& path) const {
        return choice_strength(choices_.keep, path) > choice_strength(choices_.take, path);
    }
    bool is_applied(const std::string& path) const {
        const auto found = paths_.find(path);
        return found != paths_.end() && found->second.action == MergeAction::Apply;
    }
    std::set<std::string> applied() const {
        std::set<std::string> paths;
        for (const auto& entry : paths_) {
            if (is_applied(entry.first)) paths.insert(entry.first);
        }
        return paths;
    }
    /// The fork has created it, so the cluster's guest with this VMID is another one.
    bool is_other_guest(std::uint32_t vmid) const {
        return !older_guests_.contains(vmid) && changes_.contains(fork_guests_.at(vmid));
    }

    void refuse(const std::string& path, std::string why) {
        if (!is_applied(path)) return;
        paths_.at(path).action = MergeAction::Conflict;
        paths_.at(path).why = std::move(why);
    }
    void refuse_unless_taken(const std::string& path, std::string why) {
        if (!is_taken(path)) refuse(path, std::move(why));
    }
    void refuse_unless_named(const std::string& path, const std::string& why) {
        if (!is_named(path)) refuse(path, why + "; it is taken only by name");
    }

    /// The cluster would keep a guest whose disks may be gone.
    void add_deleted_guests() {
        deleted_guests_ = deleted_guests_kept_in(cluster_, fork_, gone_);
        for (const auto& [path, moved] : deleted_guests_) {
            paths_[path] = {path, "deleted", "moved",
                            is_kept(path) ? MergeAction::Keep : MergeAction::Apply};
            refuse_unless_named(path, "the cluster has this guest as " + moved);
        }
    }

    /// A guest may be running where the cluster has it, so only the administrator can move it.
    std::vector<DoubleGuest> check_guests() {
        std::vector<DoubleGuest> found;
        displaced_guests_.clear();
        for (const auto& [vmid, path] : fork_guests_) {
            const auto other = cluster_guests_.find(vmid);
            if (other == cluster_guests_.end() || other->second == path) continue;
            const std::string fork_node(parse_guest_path(path).value().node);
            const std::string cluster_node(parse_guest_path(other->second).value().node);
            // A guest that the fork has neither touched nor hosted was simply migrated.
            if (fork_node != cluster_node && (changes_.contains(path) || fork_node == facts_.node))
                found.push_back({vmid, fork_node, cluster_node});
            refuse_unless_named(
                path, "the cluster has VMID " + std::to_string(vmid) + " as " + other->second);
            const auto move = paths_.find(path);
            if (is_applied(path)) {
                displaced_guests_.emplace(vmid, other->second);
            } else if (move == paths_.end() || move->second.action == MergeAction::Conflict) {
                refuse(other->second, "the fork has this guest as " + path);
            } else if (is_applied(other->second)) {
                paths_.at(other->second).action = MergeAction::Keep;
            }
        }
        return found;
    }

    /// A guest's firewall rules, permissions and jobs must not change without it.
    void check_guest_references() {
        for (const auto& [guest_path, merged] : paths_) {
            const auto guest = parse_guest_path(guest_path);
            if (!guest || merged.action == MergeAction::Apply ||
                !cluster_guests_.contains(guest->vmid)) {
                continue;
            }
            const bool is_deleted = !fork_guests_.contains(guest->vmid);
            if (!is_deleted && older_guests_.contains(guest->vmid)) continue;
            const std::string id = std::to_string(guest->vmid);
            for (const std::string& path : applied()) {
                const bool fork_refers = refers_to_guest(fork_, path, guest->vmid);
                if (is_deleted ? fork_refers || !refers_to_guest(cluster_, path, guest->vmid)
                               : !fork_refers) {
                    continue;
                }
                refuse_unless_taken(path, is_deleted ? "the cluster still has guest " + id
                                                     : "the cluster has another guest " + id);
                paths_.at(path).is_lasting = !is_applied(path);
            }
        }
    }

    const PathListing& cluster_;
    const PathListing& fork_;
    const ChangedPaths& changes_;
    const MergeChoices& choices_;
    const ClusterFacts& facts_;
    const std::map<std::uint32_t, std::string> cluster_guests_;
    const std::map<std::uint32_t, std::string> fork_guests_;
    std::map<std::string, MergedPath> paths_;
    std::map<std::uint32_t, std::string> displaced_guests_;  ///< their paths in the cluster
    std::set<std::uint32_t> older_guests_;  ///< changed by the fork, and in the ancestor
    std::set<std::string> gone_;            ///< changed by the fork, and now on neither side
    std::map<std::string, std::string> deleted_guests_;
};

}  // namespace

std::string_view to_string(MergedPath::Action action) {
    switch (action) {
        case MergeAction::Apply: return "apply";
        case MergeAction::Keep: return "keep";
        case MergeAction::Conflict: break;
    }
    return "conflict";
}

ForkMerge merge_fork(const PathListing& cluster, const PathListing& fork,
                     const ChangedPaths& changes, const MergeChoices& choices,
                     const ClusterFacts& facts) {
    return ForkMerger(cluster, fork, changes, choices, facts).run();
}

ForkMerge discard_fork(const PathListing& cluster, const ChangedPaths& changes) {
    ForkMerge merge;
    const auto guests = guest_paths_in(cluster);
    for (const auto& [path, ancestor] : changes) {
        merge.paths.push_back({path, ancestor ? "changed" : "created", "", MergeAction::Keep});
        const auto guest = parse_guest_path(path);
        if (!guest || guests.contains(guest->vmid)) continue;
        merge.plan.effects.push_back("guest " + std::to_string(guest->vmid) +
                                     " has no configuration in the cluster; if it " + "runs on " +
                                     std::string(guest->node) +
                                     ", Proxmox VE cannot manage or stop it");
    }
    return merge;
}

}  // namespace cfsgate::store
