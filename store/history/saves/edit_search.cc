// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edit_search.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include "store/history/saves/condense.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// Bounds the contents of one page.
constexpr std::uint64_t kPageBytes = 4ULL << 20;
/// With more saves than this in memory, the newest edit is returned as a partial one.
constexpr std::uint64_t kHeldSavesBytes = 12ULL << 20;
constexpr std::uint64_t kThoroughSavesBytes = 256ULL << 20;
/// A listing judges a group with at least so much of the day before it, wherever a snapshot has
/// divided the history. A thorough search does not rely on this; see needed_from().
constexpr std::uint64_t kContextBytes = 4ULL << 20;
/// All held saves are grouped again after a read, so a read may multiply them by this.
constexpr std::uint64_t kReadGrowth = 8;

SaveFilter filter_for(const EditQuery& query, const IgnoredPaths& ignored) {
    return {.path =
                [query, ignored](const std::string& path) {
                    return !path.empty() && query.selects(path) && !ignored.contains(path);
                },
            .save =
                [query](const Save& save) {
                    return save.stamp.time >= query.since - kEditSecondsMax &&
                           save.stamp.time <= query.until + kEditSecondsMax;
                }};
}

Status require_no_gap(const FoundEdits& found) {
    if (found.gaps.empty()) return {};
    return fail(Errno::Corrupt, "the last edit is unknown: " + found.gaps.front() +
                                    "; choose a version from cfsgate history and restore it");
}

}  // namespace

bool EditQuery::selects(const std::string& file) const {
    return is_within(file, path) && (!guest || guest_of(file) == guest);
}

Result<EditSearch> EditSearch::open(const SaveSource& source, const EditQuery& query,
                                    std::optional<Sequence> near, SharedReplay* shared) {
    return EditSearch(CFSGATE_TRY(ReverseSaves::open(source, filter_for(query, source.ignored),
                                                     near.value_or(query.before), shared)),
                      query);
}

EditSearch& EditSearch::thorough(Sequence selected) {
    selected_ = selected;
    is_thorough_ = true;
    return *this;
}

bool EditSearch::has_read(std::int64_t time) const {
    return reader_.is_at_end() || (reader_.reached() && reader_.reached()->time < time);
}

std::int64_t EditSearch::needed_from(const SaveGroup& group) const {
    const bool is_selected = std::ranges::any_of(
        group.saves, [this](std::size_t index) { return saves_[index].sequence == selected_; });
    const auto from = is_selected ? std::min(group.earliest, group.earliest_other) : group.earliest;
    // After an overflow, every edit is partial anyway.
    return is_thorough_ && !has_overflowed_ ? std::min(from, group.earliest_inferred) : from;
}

bool EditSearch::needs_older(std::uint64_t bytes) const {
    if (groups_.empty()) return true;
    const std::int64_t context = bytes < kContextBytes ? kEditSecondsMax : 0;
    return bytes <= (is_thorough_ ? kThoroughSavesBytes : kHeldSavesBytes) &&
           !has_read(needed_from(groups_.back()) - context);
}

Status EditSearch::read_more() {
    std::deque<Save> older;
    std::uint64_t bytes = bytes_;
    do {
        std::vector<Save> slice = CFSGATE_TRY(reader_.read_older());
        for (const Save& save : slice) bytes += weight_of(save);
        older.insert(older.begin(), std::move_iterator(slice.begin()),
                     std::move_iterator(slice.end()));
    } while (bytes < kReadGrowth * bytes_ && needs_older(bytes));
    if (older.empty()) return {};
    std::vector<std::size_t> held;
    for (const SaveGroup& group : groups_)
        held.insert(held.end(), group.saves.begin(), group.saves.end());
    std::ranges::sort(held);
    for (const std::size_t index : held) older.push_back(std::move(saves_[index]));
    saves_.assign(std::move_iterator(older.begin()), std::move_iterator(older.end()));
    fold_writes(saves_);
    bytes_ = 0;
    for (const Save& save : saves_) bytes_ += weight_of(save);
    groups_ = group_saves(saves_);
    return {};
}

Result<std::optional<Edit>> EditSearch::next_edit() {
    while (groups_.empty() || saves_[groups_.back().saves.back()].sequence > query_.after) {
        if (groups_.empty() &&
            (reader_.is_at_end() ||
             (reader_.reached() && reader_.reached()->sequence <= query_.after))) {
            break;
        }
        if (needs_older(bytes_)) {
            CFSGATE_TRY(read_more());
            continue;
        }
        const SaveGroup group = std::move(groups_.back());
        groups_.pop_back();
        for (const std::size_t index : group.saves) bytes_ -= weight_of(saves_[index]);
        Edit edit = make_edit(saves_, group);
        has_overflowed_ = has_overflowed_ || !has_read(needed_from(group));
        edit.is_partial = has_overflowed_;
        if (!edit.files.empty() && edit.sequence < query_.before && edit.time >= query_.since &&
            edit.time <= query_.until) {
            return std::optional(std::move(edit));
        }
    }
    return std::optional<Edit>();
}

Result<FoundEdits> EditSearch::next(std::size_t most) {
    FoundEdits found;
    std::uint64_t bytes = 0;
    const auto continues_record = [&] {
        return !groups_.empty() &&
               saves_[groups_.back().saves.back()].sequence == found.edits.back().sequence;
    };
    while (most > 0 && (!found.more || continues_record())) {
        if (found.more) {
            // A state transfer has one edit for each file.
            Edit edit = make_edit(saves_, groups_.back());
            for (const std::size_t index : groups_.back().saves) bytes_ -= weight_of(saves_[index]);
            groups_.pop_back();
            if (!edit.files.empty()) found.edits.push_back(std::move(edit));
            continue;
        }
        std::optional<Edit> edit = CFSGATE_TRY(next_edit());
        if (!edit) break;
        for (const FileEdit& file : edit->files)
            bytes += (file.before ? file.before->size : 0) + (file.after ? file.after->size : 0);
        found.edits.push_back(std::move(*edit));
        found.more = found.edits.size() >= most || bytes >= kPageBytes;
    }
    const Sequence oldest = found.more ? found.edits.back().sequence : query_.after;
    for (SaveGap& gap : reader_.gaps()) {
        if (gap.last > oldest) found.gaps.push_back(std::move(gap.why));
    }
    if (found.more) query_.before = oldest;
    return found;
}

Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query, std::size_t most) {
    return CFSGATE_TRY(EditSearch::open(source, query)).next(most);
}

Result<Edit> find_last_edit(const SaveSource& source, const EditQuery& query,
                            SharedReplay* shared) {
    EditSearch search = CFSGATE_TRY(EditSearch::open(source, query, {}, shared));
    FoundEdits found = CFSGATE_TRY(search.thorough().next(1));
    CFSGATE_TRY(require_no_gap(found));
    if (!found.edits.empty()) return std::move(found.edits.front());
    const std::string subject =
        query.guest ? "guest " + std::to_string(*query.guest) : "'" + query.path + "'";
    const auto guest = query.guest ? std::nullopt : parse_guest_path(query.path);
    const std::string hint =
        guest ? "; for any node, use cfsgate undo --guest " + std::to_string(guest->vmid) : "";
    return fail(Errno::NotFound,
                subject + (source.ignored.contains(query.path)
                               ? " is runtime state, for which no edits are kept; see cfsgate log"
                               : " has no edit in this node's history" + hint));
}

Result<Edit> find_whole_edit(const SaveSource& source, Sequence record, const std::string& path,
                             SharedReplay* shared) {
    const auto has_record = [&](const FileEdit& file) {
        const bool has_path = path.empty() || file.path == path || file.moved_from == path;
        return has_path && (path.empty() ? file.sequence == record
                                         : file.previous < record && record <= file.sequence);
    };
    EditSearch search = CFSGATE_TRY(
        EditSearch::open(source, {.after = Sequence(record.value() - 1)}, record, shared));
    // Without a path, the caller has chosen the beginning that history shows.
    search.thorough(path.empty() ? Sequence() : record);
    for (bool more = true; more;) {
        FoundEdits found = CFSGATE_TRY(search.next(1));
        CFSGATE_TRY(require_no_gap(found));
        for (Edit& edit : found.edits) {
            if ((path.empty() && edit.sequence == record) ||
                std::ranges::any_of(edit.files, has_record)) {
                return std::move(edit);
            }
        }
        more = found.more;
    }
    return fail(Errno::NotFound, "no edit ends with that change; see cfsgate history");
}

}  // namespace cfsgate::store
