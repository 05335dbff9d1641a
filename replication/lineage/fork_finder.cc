// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/fork_finder.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "store/history/history.h"
#include "store/model/cluster_id.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/tree/file_text.h"

namespace cfsgate::replication {
namespace {

/// The root, corosync.conf and cluster-id.
constexpr std::uint64_t kEntriesOfNewMember = 3;
constexpr std::uint32_t kClockSkewSeconds = 60;
/// An automatic merge is one message.
constexpr std::size_t kMergeBytesMax = 32U << 20U;

const IndexEntry* find_in_index(const Index& index, InodeNumber number) {
    const auto found = std::ranges::lower_bound(index.entries, number, {}, &IndexEntry::inode);
    return found != index.entries.end() && found->inode == number ? &*found : nullptr;
}

class ForkFinder {
public:
    ForkFinder(const store::ReadView& view, const std::string& directory, const Lineage& own,
               const Commit& commit)
        : view_(view),
          directory_(directory),
          own_{own, view.head().version},
          commit_(commit),
          start_(commit.begin.value().start) {}

    Result<ForkFinding> run(const ChangedPaths& suspected) {
        ForkFinding finding = CFSGATE_TRY(compare_states());
        if (finding.kept != Version() || suspected.empty()) return finding;
        // Without a common epoch, only equal content proves that this winner has such a change.
        CFSGATE_TRY(list_both_sides());
        for (const auto& change : suspected) {
            if (fingerprint_at(winner_, change.first) != fingerprint_at(loser_, change.first))
                finding.paths.insert(change);
        }
        return finding;
    }

private:
    Result<ForkFinding> compare_states() {
        index_ = CFSGATE_TRY(decode_index(commit_.leader_index));
        ForkFinding finding;
        std::optional<Version> common;
        if (start_.inherited)
            common = common_version(own_, {*start_.inherited, index_.head.version});
        finding.kept = common.value_or(Version());
        if (common == own_.version) return finding;
        if (!common) {
            finding.is_foreign = CFSGATE_TRY(has_other_cluster_id());
            if (!finding.is_foreign && !known_fork_version() && !CFSGATE_TRY(may_have_diverged())) {
                return finding;
            }
        }
        CFSGATE_TRY(list_both_sides());
        std::optional<Version> fork = common               ? common
                                      : finding.is_foreign ? Version()
                                                           : estimate_fork_version();
        if (!fork) return finding;
        auto exact = finding.is_foreign ? std::nullopt : read_ancestor(*fork);
        if (!common && exact && contradicts_winner(*exact, *fork)) {
            fork = newest_shared_;
            exact = read_ancestor(*fork);
        }
        const PathListing ancestor = exact ? *exact : estimate_ancestor(*fork);
        finding.paths = changes_missing_from(winner_, loser_, ancestor);
        if (!common && view_.usage().entries <= kEntriesOfNewMember) {
            finding.paths.erase(std::string(kCorosyncConfFile));
        }
        if (common && exact && !finding.paths.empty() && was_winner_down(*common) &&
            changes_missing_from(loser_, winner_, ancestor).empty()) {
            finding.merge = CFSGATE_TRY(plan_automatic_merge(finding.paths));
        }
        return finding;
    }

    Result<bool> has_other_cluster_id() const {
        const std::string id = CFSGATE_TRY(protected_cluster_id(view_));
        return !id.empty() && std::ranges::any_of(commit_.updates, [&](const Entry& entry) {
            return entry.inode.parent == kRootInode && entry.inode.name == kClusterIdFile &&
                   is_cluster_id(entry.content) && !entry.content.starts_with(id);
        });
    }

    /// What the lineages show although they share no epoch.
    std::optional<Version> known_fork_version() const {
        std::optional<Version> version;
        const auto differ_after = [&](Version last) {
            if (last < own_.version) version = std::min(version.value_or(last), last);
        };
        if (const LineageEpoch* const solitary = first_solitary_epoch(own_))
            differ_after(solitary->start);
        const auto& winner = start_.inherited;
        if (!winner) return version;
        if (const auto since = recorded_since(own_.lineage, *winner)) differ_after(*since);
        if (winner->authority > own_.lineage.authority) {
            differ_after(winner->epochs.empty() ? index_.head.version
                                                : winner->epochs.front().start);
        }
        return version;
    }

    /// If this node were only behind, it would have every entry of the winner up to its own version.
    Result<bool> may_have_diverged() const {
        if (index_.head.version <= own_.version) return true;
        const Index own = CFSGATE_TRY(decode_index(commit_.own_index));
        return std::ranges::any_of(commit_.updates, [&](const Entry& entry) {
            const IndexEntry* const here = find_in_index(own, entry.inode.number);
            const IndexEntry* const there = find_in_index(index_, entry.inode.number);
            return entry.inode.version <= own_.version && there != nullptr &&
                   (here == nullptr || *here != *there);
        });
    }

    Status list_both_sides() {
        EntriesByInode entries = CFSGATE_TRY(list_entries(view_));
        loser_ = list_by_path(entries);
        EntriesByInode winner = entries;
        std::erase_if(winner, [&](const auto& entry) {
            return find_in_index(index_, entry.first) == nullptr;
        });
        for (const Entry& entry : commit_.updates) {
            winner[entry.inode.number] = {entry.inode, fingerprint_of(entry.inode, entry.content)};
        }
        winner_ = list_by_path(winner);
        for (const auto& [path, entry] : winner_) {
            const auto here = entries.find(entry.inode.number);
            if (here != entries.end() && here->second.inode == entry.inode &&
                here->second.fingerprint == entry.fingerprint) {
                newest_shared_ = std::max(newest_shared_, entry.inode.version);
            } else if (entry.inode.version <= own_.version && !is_routine_path(path)) {
                has_contradiction_ = true;
            }
        }
        return {};
    }

    /// None if only routine writes show a fork, because the estimate would then blame other changes.
    std::optional<Version> estimate_fork_version() const {
        auto known = known_fork_version();
        // After a crash, an older release has served this store without extending the lineage.
        if (known && newest_shared_ > *known) known.reset();
        if (!has_contradiction_ && index_.head.version > own_.version) return known;
        return known && *known <= index_.head.version ? *known : newest_shared_;
    }

    /// Whether the states had already diverged at the version of `ancestor`.
    bool contradicts_winner(const PathListing& ancestor, Version version) const {
        return std::ranges::any_of(winner_, [&](const auto& entry) {
            return entry.second.inode.version <= version && !is_routine_path(entry.first) &&
                   fingerprint_at(ancestor, entry.first) != entry.second.fingerprint;
        });
    }

    /// None if this node's history does not have that version.
    std::optional<PathListing> read_ancestor(Version version) const {
        const auto entries = [&]() -> Result<EntriesByInode> {
            const store::History history = CFSGATE_TRY(store::History::open(directory_));
            const store::PastState state =
                CFSGATE_TRY(history.state_at(CFSGATE_TRY(history.locate(version))));
            if (state.omitted && !state.omitted->patterns.empty()) return fail(Errno::NotFound);
            return list_entries(*CFSGATE_TRY(state.tree->read()));
        }();
        if (!entries) return {};
        // Purged content is missing there, but an entry that either side has left alone is known.
        PathListing ancestor = list_by_path(*entries);
        for (const auto& [path, entry] : estimate_ancestor(version)) {
            const auto found = ancestor.find(path);
            if (found != ancestor.end() && found->second.inode.number == entry.inode.number)
                found->second = entry;
        }
        return ancestor;
    }

    /// It lacks what both sides have changed, so that appears as a conflict.
    PathListing estimate_ancestor(Version version) const {
        PathListing ancestor;
        for (const PathListing* const side : {&loser_, &winner_}) {
            for (const auto& entry : *side) {
                if (entry.second.inode.version <= version) ancestor.insert(entry);
            }
        }
        return ancestor;
    }

    /// Whether this node made its changes with quorum during an outage of the winning side. Changes
    /// made in local mode qualify only if that side has not had quorum again.
    bool was_winner_down(Version common) const {
        if (start_.is_mixed || start_.inherited->authority != own_.lineage.authority) return false;
        const auto& own = own_.lineage.epochs;
        const auto later =
            std::ranges::find_if(own, [&](const auto& epoch) { return epoch.start > common; });
        const auto first = later == own.begin() ? later : std::prev(later);
        const bool is_local = std::any_of(first, own.end(), [](const LineageEpoch& epoch) {
            return epoch.basis == Basis::Local;
        });
        // A node that boots first syncs alone and gains quorum later, so the next epoch ends the outage.
        bool is_down = false;
        bool has_returned = false;
        for (const LineageEpoch& epoch : start_.inherited->epochs) {
            if (std::ranges::find(own, epoch.id, &LineageEpoch::id) != own.end()) continue;
            is_down = is_down || epoch.follows_outage;
            if (epoch.basis == Basis::None) continue;
            has_returned =
                has_returned || (is_down && epoch.time + kClockSkewSeconds >= first->time);
            is_down = false;
        }
        is_down = is_down || start_.follows_outage;
        return is_local ? is_down && !has_returned : is_down || has_returned;
    }

    Result<std::vector<Operation>> plan_automatic_merge(const ChangedPaths& changes) const {
        std::set<std::string> paths;
        std::size_t bytes = 0;
        for (const auto& change : changes) {
            paths.insert(change.first);
            const auto entry = loser_.find(change.first);
            bytes += change.first.size() + (entry == loser_.end() ? 0 : entry->second.inode.size);
        }
        if (bytes > kMergeBytesMax) return std::vector<Operation>();
        return plan_merge(paths, winner_, loser_, view_);
    }

    const store::ReadView& view_;
    const std::string& directory_;
    const LineageTip own_;
    const Commit& commit_;
    const EpochStart& start_;
    Index index_;  ///< the winner's
    PathListing loser_;
    PathListing winner_;
    Version newest_shared_;
    bool has_contradiction_ = false;
};

}  // namespace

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
