// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/neighbors.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

constexpr std::int64_t kNeighborGapSeconds = 2;
/// History is read backwards, beginning this long after the edit.
constexpr std::int64_t kNeighborHorizonSeconds = 900;
/// Another node's edit ends the search only if it is this much older, since its clock may differ.
constexpr std::int64_t kNeighborSkewSeconds = 60;

/// None for a missing entry.
using EntryState = std::optional<std::pair<EntryType, ContentDigest>>;

EntryState entry_state(const std::optional<SavedEntry>& entry, const ContentFacts& facts) {
    return entry ? EntryState(std::pair(entry->type, facts.digest)) : std::nullopt;
}

Result<EntryState> current_entry_state(const CurrentEntry& current, const std::string& path) {
    Save save;
    save.after = CFSGATE_TRY(current(path));
    return entry_state(save.after, digest_saves({save}).front().after_facts);
}

/// Whether the change-set engine has made it, as for undo and restore.
bool is_planned_edit(const Edit& edit) {
    return edit.origin.door == Door::Command &&
           edit.origin.mark.extent == OperationMark::Extent::Operation;
}

/// Collects the chain around one edit.
class NeighborChain {
public:
    explicit NeighborChain(const Edit& edit) : edit_(edit), begin_(edit.first_time) {
        for (const FileEdit& file : edit.files) paths_.insert({file.path, file.earlier_path()});
    }

    /// Takes the edits newest first. Returns whether an older one can still be a neighbor.
    bool add(const Edit& other) {
        const bool is_earlier = other.sequence < edit_.sequence;
        if (is_earlier) close_later_side();
        const bool is_same_node = other.node == edit_.node && !other.transferred;
        if (is_earlier &&
            begin_ - other.time > (is_same_node ? kNeighborGapSeconds : kNeighborSkewSeconds)) {
            return false;
        }
        if (!is_same_node || other.sequence == edit_.sequence ||
            is_planned_edit(other) != is_planned_edit(edit_)) {
            return true;
        }
        Link link = link_of(other);
        if (link.neighbor.files.empty()) return true;
        if (is_earlier && earlier_++ == kNeighborsMax) {
            is_cut_ = true;
            return false;
        }
        if (is_earlier) begin_ = std::min(begin_, link.first_time);
        links_.push_back(std::move(link));
        if (!is_earlier && links_.size() > kNeighborsMax + 1) links_.pop_front();
        return true;
    }

    Result<Neighbors> finish(const CurrentEntry& current) {
        close_later_side();
        const std::map<std::string, std::size_t> reverted = CFSGATE_TRY(reverted_links(current));
        std::deque<Neighbor> later;
        std::deque<Neighbor> earlier;
        for (std::size_t index = 0; index < links_.size(); ++index) {
            const auto is_reverted = [&](const PathState& state) {
                const auto count = reverted.find(state.path);
                return count != reverted.end() && index < count->second;
            };
            if (index == own_index_ || std::ranges::all_of(links_[index].states, is_reverted))
                continue;
            (index < own_index_ ? later : earlier).push_back(std::move(links_[index].neighbor));
        }
        while (later.size() + earlier.size() > kNeighborsMax) {
            is_cut_ = true;
            later.size() > earlier.size() ? later.pop_front() : earlier.pop_back();
        }
        Neighbors found{{later.begin(), later.end()}};
        found.edits.insert(found.edits.end(), earlier.begin(), earlier.end());
        if (is_cut_) found.why_incomplete = "the search stops at " + std::to_string(kNeighborsMax);
        return found;
    }

private:
    struct PathState {
        std::string path;
        EntryState before;
        EntryState after;
    };
    struct Link {
        Neighbor neighbor;
        std::int64_t first_time = 0;
        std::vector<PathState> states = {};
    };

    Link link_of(const Edit& edit) const {
        Link link{{edit.version, edit.time, edit.origin}, edit.first_time};
        for (const FileEdit& file : edit.files) {
            if (is_routine_path(file.path) || has_trait(file.path, PathTrait::OnlyGrows)) continue;
            link.neighbor.files.push_back({file.kind(), file.path, file.moved_from});
            EntryState before = entry_state(file.before, file.before_facts);
            if (!file.moved_from.empty())
                link.states.push_back({file.moved_from, std::exchange(before, std::nullopt), {}});
            link.states.push_back({file.path, before, entry_state(file.after, file.after_facts)});
            if (!paths_.contains(file.path) || !paths_.contains(file.earlier_path()))
                link.neighbor.has_other_files = true;
        }
        return link;
    }

    /// Drops the later edits that are not chained, and adds the given edit. Only the first call acts.
    void close_later_side() {
        if (own_index_) return;
        std::int64_t end = edit_.time;
        std::size_t newest = links_.size();
        for (std::size_t index = links_.size(); index-- > 0;) {
            if (links_[index].first_time - end > kNeighborGapSeconds) continue;
            end = std::max<std::int64_t>(end, links_[index].neighbor.time);
            newest = index;
        }
        links_.erase(links_.begin(), links_.begin() + static_cast<std::ptrdiff_t>(newest));
        is_cut_ = links_.size() > kNeighborsMax;
        own_index_ = links_.size();
        links_.push_back(link_of(edit_));
    }

    /// For each path whose current state occurs in the chain: the number of links after that state.
    Result<std::map<std::string, std::size_t>> reverted_links(const CurrentEntry& current) const {
        std::map<std::string, EntryState> present;
        std::map<std::string, std::size_t> counts;
        for (std::size_t index = 0; index < links_.size(); ++index) {
            for (const PathState& state : links_[index].states) {
                const auto [now, is_new] = present.try_emplace(state.path);
                if (is_new) now->second = CFSGATE_TRY(current_entry_state(current, state.path));
                if (now->second == state.after) counts.try_emplace(state.path, index);
                if (now->second == state.before) counts.try_emplace(state.path, index + 1);
            }
        }
        return counts;
    }

    const Edit& edit_;
    std::set<std::string> paths_;  ///< of the given edit
    std::deque<Link> links_;       ///< newest first
    std::optional<std::size_t> own_index_;
    std::int64_t begin_;  ///< the time of the chain's first save
    std::size_t earlier_ = 0;
    bool is_cut_ = false;
};

}  // namespace

Result<Neighbors> find_neighbors(const SaveSource& source, const Edit& edit,
                                 const CurrentEntry& current) {
    const auto until = static_cast<std::uint32_t>(
        std::min<std::int64_t>(edit.time + kNeighborHorizonSeconds, UINT32_MAX));
    EditSearch search = CFSGATE_TRY(
        EditSearch::open(source, {.until = until, .with_content = false}, edit.sequence));
    NeighborChain chain(edit);
    std::string gap;
    for (bool more = true; more;) {
        // One at a time, so that only a gap next to the chain is reported.
        const FoundEdits page = CFSGATE_TRY(search.next(1));
        if (!page.gaps.empty()) gap = page.gaps.front();
        more = page.more;
        for (const Edit& other : page.edits) {
            if (!chain.add(other)) more = false;
        }
    }
    Neighbors found = CFSGATE_TRY(chain.finish(current));
    if (!gap.empty()) found.why_incomplete = gap;
    return found;
}

}  // namespace cfsgate::store
