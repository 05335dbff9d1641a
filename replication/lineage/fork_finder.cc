// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/fork_finder.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "replication/lineage/ancestor.h"
#include "store/model/cluster_id.h"
#include "store/model/corosync_conf.h"
#include "store/model/path_rules.h"
#include "store/tree/file_text.h"

namespace cfsgate::replication {
namespace {

/// The root, corosync.conf and cluster-id.
constexpr std::uint64_t kEntriesOfNewMember = 3;

const Epoch* first_of_latest_edits(const Lineage& winner, Version common) {
    const Epoch* first = nullptr;
    for (const Epoch& epoch : winner.epochs | std::views::reverse) {
        if (epoch.last_change <= common) continue;
        if (epoch.basis != Basis::Local && epoch.basis != Basis::Forced) break;
        if (epoch.basis == Basis::Local) first = &epoch;
    }
    return first;
}

class ForkFinder {
public:
    ForkFinder(const store::ReadView& view, const std::string& directory, const Lineage& own,
               const Commit& commit)
        : view_(view),
          directory_(directory),
          own_(own),
          commit_(commit),
          start_(commit.begin.value().start),
          winner_lineage_(start_.inherited.value_or(Lineage())),
          common_(common_version(own, winner_lineage_)) {}

    Result<ForkFinding> run(const ChangedPaths& suspected) {
        ForkFinding finding;
        finding.kept = common_;
        if (common_ == Version()) finding.is_foreign = CFSGATE_TRY(has_other_cluster_id());
        const bool has_own_changes = has_own_saves(own_, winner_lineage_);
        const Epoch* const edits =
            common_ == Version() ? nullptr : first_of_latest_edits(winner_lineage_, common_);
        if (!has_own_changes && edits == nullptr) return finding;
        CFSGATE_TRY(list_both_sides());
        if (edits != nullptr && !differences_between(winner_, loser_).empty())
            finding.adopted_edits = *edits;
        if (!has_own_changes) return finding;
        if (finding.is_foreign || (own_.is_emptied && common_ == Version())) {
            finding.paths = changes_missing_from(winner_, loser_, {});
        } else if (is_beyond_lineages()) {
            finding.paths = compare_content(suspected);
        } else {
            finding.paths = changes_since(ancestor_at(common_));
        }
        return finding;
    }

private:
    Result<bool> has_other_cluster_id() const {
        const std::string id = CFSGATE_TRY(protected_cluster_id(view_));
        return !id.empty() && std::ranges::any_of(commit_.updates, [&](const Entry& entry) {
            return entry.inode.parent == kRootInode && entry.inode.name == kClusterIdFile &&
                   is_cluster_id(entry.content) && !entry.content.starts_with(id);
        });
    }

    Status list_both_sides() {
        const Index index = CFSGATE_TRY(decode_index(commit_.leader_index));
        winner_version_ = index.head.version;
        entries_ = CFSGATE_TRY(list_entries(view_));
        loser_ = list_by_path(entries_);
        store::EntriesByInode winner = entries_;
        std::erase_if(winner, [&](const auto& entry) {
            return !std::ranges::binary_search(index.entries, entry.first, {}, &IndexEntry::inode);
        });
        for (const Entry& entry : commit_.updates) {
            winner[entry.inode.number] = store::list_entry(entry.inode, entry.content);
        }
        winner_ = list_by_path(winner);
        return {};
    }

    std::optional<Fingerprints> ancestor_at(Version version) const {
        if (version == Version()) return {};
        return find_ancestor(directory_, own_, version, loser_);
    }

    ChangedPaths changes_since(const std::optional<Fingerprints>& ancestor) const {
        return ancestor ? changes_missing_from(winner_, loser_, *ancestor)
                        : differences_between(winner_, loser_);
    }

    /// Older members pass changes on without a lineage, which would report each of their reboots.
    bool is_beyond_lineages() const {
        return start_.is_mixed ||
               own_.last_change() <= std::min(own_.unrecorded, winner_lineage_.unrecorded);
    }

    /// If this node were only behind, it would have every entry of the winner up to its last change.
    bool is_contradicted() const {
        const Version last = own_.last_change();
        return winner_version_ <= last || std::ranges::any_of(winner_, [&](const auto& one) {
                   const auto& [path, entry] = one;
                   if (entry.inode.version > last || is_routine_path(path)) return false;
                   const auto here = entries_.find(entry.inode.number);
                   const bool is_same = here != entries_.end() &&
                                        here->second.inode == entry.inode &&
                                        here->second.content == entry.content;
                   return !is_same && !is_same_entry(entry_at(loser_, path), &entry);
               });
    }

    bool has_passed_through(const Fingerprints& ancestor, Version version) const {
        return version <= winner_version_ && std::ranges::all_of(winner_, [&](const auto& one) {
                   const auto& [path, entry] = one;
                   const auto was = ancestor.find(path);
                   return entry.inode.version > version || is_routine_path(path) ||
                          (was != ancestor.end() && was->second == fingerprint_of(&entry));
               });
    }

    ChangedPaths compare_content(const ChangedPaths& suspected) const {
        const Epoch* const solitary = first_solitary_epoch(own_);
        if (solitary != nullptr && solitary->start < own_.last_change()) {
            auto ancestor = ancestor_at(solitary->start);
            if (ancestor && !has_passed_through(*ancestor, solitary->start)) ancestor.reset();
            return changes_since(ancestor);
        }
        if (is_contradicted()) return changes_since(ancestor_at(common_));
        ChangedPaths paths = suspected;
        std::erase_if(paths, [&](const auto& change) {
            return is_same_entry(entry_at(winner_, change.first), entry_at(loser_, change.first));
        });
        return paths;
    }

    const store::ReadView& view_;
    const std::string& directory_;
    const Lineage& own_;
    const Commit& commit_;
    const EpochStart& start_;
    const Lineage winner_lineage_;
    const Version common_;
    Version winner_version_;
    store::EntriesByInode entries_;  ///< this node's
    PathListing loser_;
    PathListing winner_;
};

}  // namespace

bool is_empty_state(const store::ReadView& view) {
    std::uint64_t entries = 1;
    for (const std::string_view name : {kClusterIdFile, kCorosyncConfFile}) {
        if (view.lookup(kRootInode, name)) ++entries;
    }
    return view.usage().entries <= entries;
}

Result<std::string> protected_cluster_id(const store::ReadView& view) {
    const store::FileText text = CFSGATE_TRY(store::file_text(view, std::string(kClusterIdFile)));
    if (!text || !is_cluster_id(*text) || view.usage().entries <= kEntriesOfNewMember)
        return std::string();
    return text->substr(0, kClusterIdCharacters);
}

Result<ForkFinding> find_fork(const store::Store& store, const std::string& directory,
                              const Lineage& own, const Commit& commit,
                              const ChangedPaths& suspected) {
    const auto view = CFSGATE_TRY(store.read());
    return ForkFinder(*view, directory, own, commit).run(suspected);
}

}  // namespace cfsgate::replication
