// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/config_db_edits.h"

#include <map>
#include <set>
#include <utility>

#include "gateway/changes/executor.h"
#include "gateway/changes/tree_writer.h"
#include "store/changeset/diff.h"

namespace cfsgate::gateway::daemon {
namespace {

/// The edited tree, and the summary of what the daemon had written.
class EditedCopy {
public:
    explicit EditedCopy(const store::CopyContents& copy) {
        store::EntriesByInode entries;
        for (const Entry& entry : copy.tree.entries)
            entries.emplace(entry.inode.number, store::list_entry(entry.inode, entry.content));
        tree_ = store::list_by_path(entries);
        for (const store::BaseRow& row : copy.base) {
            base_.emplace(row.path, &row);
            if (!tree_.contains(row.path)) edited_.insert(row.path);
        }
        for (const auto& [path, entry] : tree_) {
            if (!is_base(path, &entry)) edited_.insert(path);
        }
        find_moves();
    }

    const std::set<std::string>& edited() const { return edited_; }

    /// Paths that have also changed in `now` are left out, and listed as left.
    store::Plan plan(const store::PathListing& now) const {
        store::PathListing source = now;
        store::Proposal proposal{.may_revive_logins = true, .is_verbatim = true};
        std::vector<store::LeftPath> conflicts;
        std::set<std::string> moved;
        for (const auto& [to, from] : moves_) {
            if (now.contains(from) && !now.at(from).is_directory() && !now.contains(to))
                moved.insert(from);
        }
        for (const std::string& path : edited_) {
            const std::string from = moves_.contains(path) ? moves_.at(path) : "";
            const store::ListedEntry* const is = store::entry_at(now, path);
            // A later change of the content moves along.
            const store::ListedEntry* const wanted =
                moved.contains(from) ? &now.at(from) : store::entry_at(tree_, path);
            if (store::is_same_entry(is, wanted)) continue;
            source.erase(path);
            if (wanted != nullptr) source.emplace(path, *wanted);
            if (is_base(path, is) || moved.contains(path)) {
                proposal.paths.insert(path);
            } else if (from.empty() || now.contains(from)) {
                conflicts.push_back({path, "it has changed since"});
            }
        }
        store::Plan plan = store::make_plan(now, source, proposal, {});
        plan.left.insert(plan.left.end(), conflicts.begin(), conflicts.end());
        return plan;
    }

private:
    bool is_base(const std::string& path, const store::ListedEntry* entry) const {
        const auto row = base_.find(path);
        if (row == base_.end() || entry == nullptr) return row == base_.end() && entry == nullptr;
        return row->second->inode.type == entry->inode.type &&
               row->second->digest == store::short_digest(entry->content);
    }

    void find_moves() {
        std::map<InodeNumber, std::string> vanished;
        for (const std::string& path : edited_) {
            if (!tree_.contains(path)) vanished.emplace(base_.at(path)->inode.number, path);
        }
        for (const std::string& path : edited_) {
            const store::ListedEntry* const entry = store::entry_at(tree_, path);
            if (entry == nullptr || entry->is_directory() || base_.contains(path)) continue;
            const auto from = vanished.find(entry->inode.number);
            if (from != vanished.end() && is_base(from->second, entry))
                moves_.emplace(path, from->second);
        }
    }

    store::PathListing tree_;
    std::map<std::string, const store::BaseRow*> base_;
    std::set<std::string> edited_;
    /// For each file whose row has only a new place: its old path, by the new one.
    std::map<std::string, std::string> moves_;
};

}  // namespace

Result<MergedEdits> merge_config_db_edits(ChangeContext& context, const store::CopyContents& copy,
                                          bool is_in_cluster, const std::stop_token& stop) {
    CFSGATE_TRY(TreeWriter(context, "", stop).catch_up());
    const EditedCopy edited(copy);
    MergedEdits merged;
    const Planner planner = [&](const store::PathListing& now, const store::ClusterFacts&) {
        store::Plan plan = edited.plan(now);
        // pmxcfs would drop the edits, because the running members have a later version. A daemon
        // that has just started does not know which guests run, so each one may.
        merged.refusals.clear();
        for (const store::PlanRefusal& refusal : plan.refusals) {
            if (is_in_cluster) merged.refusals.push_back(refusal.text);
        }
        return Result<store::Plan>(merged.refusals.empty() ? std::move(plan) : store::Plan());
    };
    const ChangeOrder order{.command = "config.db merge",
                            .source = [&] { return Result<Planner>(planner); },
                            .force = true,
                            .takes_locks = is_in_cluster,
                            .lock_wait = {}};
    const store::Plan plan = CFSGATE_TRY(execute(context, order, stop)).plan;
    merged.has_changed = plan.changes_content();
    for (const store::LeftPath& left : plan.left) merged.conflicts.push_back(left.path);
    return merged;
}

bool edits_path(const store::CopyContents& copy, std::string_view path) {
    return EditedCopy(copy).edited().contains(std::string(path));
}

}  // namespace cfsgate::gateway::daemon
