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

/// Collects the chain around one edit, without keeping contents.
class NeighborChain {
public:
    NeighborChain(const Edit& edit, const IsCurrent& is_current)
        : edit_(edit), is_current_(is_current), begin_(edit.first_time) {
        for (const FileEdit& file : edit.files) paths_.insert({file.path, file.earlier_path()});
    }

    /// Takes the edits newest first. Returns whether an older one can still be a neighbor.
    Result<bool> add(const Edit& other) {
        const bool is_earlier = other.sequence < edit_.sequence;
        if (is_earlier) CFSGATE_TRY(close_later_side());
        const bool is_same_node = other.node == edit_.node && !other.transferred;
        if (is_earlier &&
            begin_ - other.time > (is_same_node ? kNeighborGapSeconds : kNeighborSkewSeconds)) {
            return false;
        }
        if (!is_same_node || other.sequence == edit_.sequence || other.origin.door == Door::Command)
            return true;
        Link link = CFSGATE_TRY(link_of(other));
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

    Result<Neighbors> finish() {
        CFSGATE_TRY(close_later_side());
        const std::map<std::string, std::size_t> reverted = reverted_links();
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
    /// Which sides of an edit's change the current tree has.
    struct PathState {
        std::string path;
        bool is_as_before = false;
        bool is_as_after = false;
    };
    struct Link {
        Neighbor neighbor;
        std::int64_t first_time = 0;
        std::vector<PathState> states = {};
    };

    Result<Link> link_of(const Edit& edit) const {
        Link link{{edit.version, edit.time, edit.origin}, edit.first_time};
        const std::optional<SavedEntry> absent;
        const auto compare = [&](const std::string& path, const std::optional<SavedEntry>& before,
                                 const std::optional<SavedEntry>& after) -> Status {
            const bool is_as_before = CFSGATE_TRY(is_current_(path, before));
            const bool is_as_after = CFSGATE_TRY(is_current_(path, after));
            link.states.push_back({path, is_as_before, is_as_after});
            if (!paths_.contains(path)) link.neighbor.has_other_files = true;
            return {};
        };
        for (const FileEdit& file : edit.files) {
            if (is_routine_path(file.path) || has_trait(file.path, PathTrait::OnlyGrows)) continue;
            link.neighbor.files.push_back({file.kind(), file.path, file.moved_from});
            const bool is_move = !file.moved_from.empty();
            if (is_move) CFSGATE_TRY(compare(file.moved_from, file.before, absent));
            CFSGATE_TRY(compare(file.path, is_move ? absent : file.before, file.after));
        }
        return link;
    }

    /// Drops the later edits that are not chained, and adds the given edit. Only the first call acts.
    Status close_later_side() {
        if (own_index_) return {};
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
        links_.push_back(CFSGATE_TRY(link_of(edit_)));
        return {};
    }

    /// For each path whose current state occurs in the chain: the number of links after that state.
    std::map<std::string, std::size_t> reverted_links() const {
        std::map<std::string, std::size_t> counts;
        for (std::size_t index = 0; index < links_.size(); ++index) {
            for (const PathState& state : links_[index].states) {
                if (state.is_as_after) counts.try_emplace(state.path, index);
                if (state.is_as_before) counts.try_emplace(state.path, index + 1);
            }
        }
        return counts;
    }

    const Edit& edit_;
    const IsCurrent& is_current_;
    std::set<std::string> paths_;  ///< of the given edit
    std::deque<Link> links_;       ///< newest first
    std::optional<std::size_t> own_index_;
    std::int64_t begin_;  ///< the time of the chain's first save
    std::size_t earlier_ = 0;
    bool is_cut_ = false;
};

}  // namespace

Result<Neighbors> find_neighbors(const SaveSource& source, const Edit& edit,
                                 const IsCurrent& is_current) {
    if (edit.origin.door == Door::Command) return Neighbors();
    const auto until = static_cast<std::uint32_t>(
        std::min<std::int64_t>(edit.time + kNeighborHorizonSeconds, UINT32_MAX));
    EditSearch search = CFSGATE_TRY(EditSearch::open(source, {.until = until}, edit.sequence));
    NeighborChain chain(edit, is_current);
    std::string gap;
    for (bool more = true; more;) {
        // One at a time, so that only a gap next to the chain is reported.
        const FoundEdits page = CFSGATE_TRY(search.next(1));
        if (!page.gaps.empty()) gap = page.gaps.front();
        more = page.more;
        for (const Edit& other : page.edits) {
            if (!CFSGATE_TRY(chain.add(other))) more = false;
        }
    }
    Neighbors found = CFSGATE_TRY(chain.finish());
    if (!gap.empty()) found.why_incomplete = gap;
    return found;
}

}  // namespace cfsgate::store
