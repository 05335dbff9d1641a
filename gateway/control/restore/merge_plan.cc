// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/merge_plan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "store/history/safe_restore.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"
#include "store/model/path_class.h"
#include "store/pve/firewall.h"
#include "store/pve/references.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

using MergeAction = MergedPath::Action;
using replication::Fingerprint;
using replication::fingerprint_at;
using replication::guest_paths_in;
using replication::PathListing;

std::string_view change_between(const std::optional<Fingerprint>& was,
                                const std::optional<Fingerprint>& is) {
    if (was == replication::kUnknownAncestor) return is ? "present" : "absent";
    if (was == is) return "unchanged";
    if (!was) return "created";
    return is ? "modified" : "deleted";
}

/// One more than the length of the longest of `choices` that contains the path; 0 if none does.
std::size_t choice_strength(const std::vector<std::string>& choices, const std::string& path) {
    std::size_t strength = 0;
    for (const std::string& choice : choices) {
        if (store::is_within(path, choice)) strength = std::max(strength, choice.size() + 1);
    }
    return strength;
}

/// A reference whose meaning is unclear counts.
Result<bool> refers_to_guest(const store::ReadView& view, const PathListing& listing,
                             const std::string& path, const std::string& vmid) {
    const auto entry = listing.find(path);
    if (entry == listing.end() || entry->second.inode.is_directory()) return false;
    if (path == pve::firewall_file_of(vmid)) return true;
    const std::string text = CFSGATE_TRY(store::file_text(view, path)).value_or("");
    const auto without = pve::edit_references(path, text, {pve::Object::Guest, {vmid}});
    return !without || without->text != text || !without->remaining.empty();
}

class MergePlanner {
public:
    MergePlanner(PathListing cluster, PathListing fork, const MergeChoices& choices)
        : cluster_(std::move(cluster)), fork_(std::move(fork)), choices_(choices) {}

    void add(const std::string& path, const std::optional<Fingerprint>& ancestor, bool is_purged) {
        if (const auto guest = parse_guest_path(path); guest && ancestor)
            older_guests_.insert(guest->vmid);
        const auto in_fork = fingerprint_at(fork_, path);
        const auto in_cluster = fingerprint_at(cluster_, path);
        if (!in_fork && !in_cluster) gone_.insert(path);
        if (in_fork == in_cluster) return;
        MergedPath& merged = paths_[path] = {path, change_between(ancestor, in_fork),
                                             change_between(ancestor, in_cluster)};
        if (is_kept(path)) {
            merged.action = MergeAction::Keep;
        } else if (is_purged) {
            refuse(path, "its content has been purged");
        } else if (in_cluster != ancestor) {
            refuse_unless_taken(path, "both sides have changed it");
        } else if (path == kCorosyncConfFile) {
            refuse_unless_named(path, "it configures the cluster");
        } else if (in_cluster && classify_path(path) == PathClass::Credentials &&
                   !choices_.credentials) {
            refuse_unless_taken(path, "it is a credential; --credentials takes it");
        }
    }

    bool is_in_fork(const std::string& path) const { return fork_.contains(path); }
    const Inode& inode_in_fork(const std::string& path) const { return fork_.at(path).inode; }

    Result<MergePlan> finish(const store::ReadView& cluster, const store::ReadView& fork) {
        MergePlan plan;
        add_deleted_guests();
        check_guests();
        CFSGATE_TRY(check_guest_references(cluster, fork));
        // One refusal can make another change impossible.
        for (std::size_t before = 0; before != applied().size();) {
            before = applied().size();
            plan.double_guests = check_guests();
            for (const std::string& path : applied()) check_surroundings(path);
        }
        plan.double_guests = check_guests();
        std::set<std::string> paths = applied();
        for (const std::string& path : displaced_guests_) {
            paths.insert(path);
            paths_[path] = {path, "deleted", "present", MergeAction::Apply, "the guest moves"};
        }
        for (const auto& [path, moved] : deleted_guests_) {
            if (is_applied(path)) paths.insert(moved);
        }
        plan.operations = CFSGATE_TRY(replication::plan_merge(paths, cluster_, fork_, fork));
        for (auto& entry : paths_) plan.paths.push_back(std::move(entry.second));
        return plan;
    }

private:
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
    void refuse(const std::string& path, std::string why) {
        if (!is_applied(path)) return;
        paths_.at(path).action = MergeAction::Conflict;
        paths_.at(path).why = std::move(why);
    }
    void refuse_unless_taken(const std::string& path, std::string why) {
        if (choice_strength(choices_.take, path) == 0) refuse(path, std::move(why));
    }

    void refuse_unless_named(const std::string& path, const std::string& why) {
        if (std::ranges::count(choices_.take, path) == 0)
            refuse(path, why + "; it is taken only by name");
    }

    /// The cluster would keep a guest whose disks may be gone.
    void add_deleted_guests() {
        deleted_guests_ = replication::deleted_guests_kept_in(cluster_, fork_, gone_);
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
        const auto in_cluster = guest_paths_in(cluster_);
        for (const auto& [vmid, path] : guest_paths_in(fork_)) {
            const auto other = in_cluster.find(vmid);
            if (other == in_cluster.end() || other->second == path) continue;
            const std::string fork_node(parse_guest_path(path)->node);
            const std::string cluster_node(parse_guest_path(other->second)->node);
            if (fork_node != cluster_node) found.push_back({vmid, fork_node, cluster_node});
            refuse_unless_named(
                path, "the cluster has VMID " + std::to_string(vmid) + " as " + other->second);
            const auto move = paths_.find(path);
            if (is_applied(path)) {
                displaced_guests_.insert(other->second);
            } else if (move == paths_.end() || move->second.action == MergeAction::Conflict) {
                refuse(other->second, "the fork has this guest as " + path);
            } else if (is_applied(other->second)) {
                paths_.at(other->second).action = MergeAction::Keep;
            }
        }
        return found;
    }

    /// A guest's firewall rules, permissions and jobs must not change without it.
    Status check_guest_references(const store::ReadView& cluster, const store::ReadView& fork) {
        const auto in_cluster = guest_paths_in(cluster_);
        const auto in_fork = guest_paths_in(fork_);
        for (const auto& [guest_path, merged] : paths_) {
            const auto guest = parse_guest_path(guest_path);
            if (!guest || merged.action == MergeAction::Apply || !in_cluster.contains(guest->vmid))
                continue;
            const bool is_deleted = !in_fork.contains(guest->vmid);
            if (!is_deleted && older_guests_.contains(guest->vmid)) continue;
            const std::string id = std::to_string(guest->vmid);
            for (const std::string& path : applied()) {
                const bool fork_refers = CFSGATE_TRY(refers_to_guest(fork, fork_, path, id));
                const bool cluster_refers =
                    CFSGATE_TRY(refers_to_guest(cluster, cluster_, path, id));
                if (is_deleted ? fork_refers || !cluster_refers : !fork_refers) continue;
                refuse_unless_taken(path, is_deleted ? "the cluster still has guest " + id
                                                     : "the cluster has another guest " + id);
                paths_.at(path).is_lasting = !is_applied(path);
            }
        }
        return {};
    }

    void check_surroundings(const std::string& path) {
        for (const std::string& partner : store::key_files_of(path)) {
            if (is_applied(partner) ||
                fingerprint_at(fork_, partner) == fingerprint_at(cluster_, partner))
                continue;
            refuse(path, "it does not match the cluster's " + partner);
        }
        for (auto slash = path.find('/'); slash != std::string::npos;
             slash = path.find('/', slash + 1)) {
            const auto above = cluster_.find(path.substr(0, slash));
            if (above == cluster_.end() || above->second.inode.is_directory() ||
                is_applied(above->first))
                continue;
            refuse(path, above->first + " is a file in the cluster");
        }
        if (fingerprint_at(fork_, path) == replication::kDirectoryFingerprint) return;
        const auto end = cluster_.lower_bound(path + "0");  // the character after the slash
        for (auto below = cluster_.lower_bound(path + "/"); below != end; ++below) {
            if (is_applied(below->first) || replication::is_routine_path(below->first)) continue;
            refuse(path, "it contains " + below->first + ", which stays");
        }
    }

    const PathListing cluster_;
    const PathListing fork_;
    const MergeChoices& choices_;
    std::map<std::string, MergedPath> paths_;
    std::set<std::string> displaced_guests_;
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

Result<MergePlan> plan_fork_merge(const store::ReadView& cluster, const store::ReadView& fork,
                                  const replication::ChangedPaths& changes,
                                  const MergeChoices& choices,
                                  const std::function<bool(const Inode&)>& is_purged) {
    MergePlanner planner(replication::list_by_path(CFSGATE_TRY(replication::list_entries(cluster))),
                         replication::list_by_path(CFSGATE_TRY(replication::list_entries(fork))),
                         choices);
    for (const auto& [path, ancestor] : changes) {
        planner.add(path, ancestor,
                    planner.is_in_fork(path) && is_purged(planner.inode_in_fork(path)));
    }
    return planner.finish(cluster, fork);
}

}  // namespace cfsgate::gateway::daemon
