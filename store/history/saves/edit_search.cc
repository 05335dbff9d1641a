// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edit_search.h"

#include <algorithm>
#include <deque>
#include <span>
#include <utility>

#include "store/history/saves/group_reader.h"
#include "store/history/saves/related_saves.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// Bounds the contents of one page.
constexpr std::uint64_t kPageBytes = 4ULL << 20;
/// If the related saves still grow after so many passes, grouping all saves is faster.
constexpr int kNarrowPassesMax = 6;
/// Loading contents can replay the journal, so a caller with small pages gets them loaded in advance.
constexpr std::size_t kReadAheadGrowth = 8;
constexpr std::size_t kReadAheadEditsMax = 1000;

std::uint64_t content_bytes_of(const Edit& edit) {
    std::uint64_t bytes = 0;
    for (const FileEdit& file : edit.files)
        bytes += (file.before ? file.before->size : 0) + (file.after ? file.after->size : 0);
    return bytes;
}

void add_missing_contents(Edit& edit, std::vector<WantedContent>& wanted) {
    const auto lacks_content = [](const SavedEntry& entry) {
        return !entry.content && !entry.is_directory() && !entry.purged;
    };
    for (FileEdit& file : edit.files) {
        if (file.before && lacks_content(*file.before)) {
            wanted.push_back({Sequence(file.previous.value() + 1), file.earlier_path(),
                              &Save::before, &*file.before});
        }
        if (file.after && lacks_content(*file.after))
            wanted.push_back({file.sequence, file.path, &Save::after, &*file.after});
    }
}

/// Up to 0.3.0, the listing of a path grouped only the saves of that path, and numbered each edit by
/// the last of them. Such a number still selects the edit.
bool ends_part_of(const Edit& edit, const std::vector<DigestedSave>& saves, const SaveGroup& group,
                  Sequence record) {
    if (edit.sequence == record || std::ranges::count(edit.files, record, &FileEdit::sequence) > 0)
        return true;
    for (const std::size_t last : group.saves) {
        if (saves[last].sequence != record) continue;
        std::vector<DigestedSave> own;
        for (const std::size_t index : group.saves) {
            if (saves[index].path == saves[last].path) own.push_back(saves[index]);
        }
        for (const SaveGroup& part : group_saves(own)) {
            if (own[part.saves.back()].sequence == record) return true;
        }
    }
    return false;
}

}  // namespace

/// Finds the whole edits that a query selects, newest first.
///
/// Most searches want a few edits of one file. For those, a pass groups only the selected saves and
/// the ones that are related to the groups of the previous pass, until that adds no more. The result
/// is that of grouping all saves, which every other search does in a single pass.
class EditFinder {
public:
    struct Match {
        Edit edit;
        Sequence position;  ///< of its last selected save
    };

    /// Searches backwards from the cursor. With `record`, only the saves of that record are selected.
    EditFinder(SaveCursor cursor, EditQuery query, std::optional<Sequence> record = {})
        : cursor_(std::move(cursor)),
          query_(std::move(query)),
          record_(record),
          is_narrow_(record_ || query_.guest || !query_.path.empty()) {}

    void set_thorough() { is_thorough_ = true; }

    /// The edits that were found and that the caller has not removed. If there are none, it looks for at
    /// least `most`, and never splits those of a record. It is empty only at the end.
    Result<std::deque<Match>*> matches(std::size_t most) {
        if (!matches_.empty() || is_at_end_) return &matches_;
        const bool is_found = std::exchange(is_narrow_, false) && CFSGATE_TRY(find_narrowly(most));
        if (!is_found) {
            if (!wide_reader_) wide_reader_.emplace(begin_pass({}));
            CFSGATE_TRY(collect(*wide_reader_, std::max(most, read_ahead_), nullptr));
            read_ahead_ = std::min(kReadAheadGrowth * matches_.size(), kReadAheadEditsMax);
        }
        if (!matches_.empty()) query_.before = matches_.back().position;
        return &matches_;
    }

    /// Why parts of the history after this record could not be read.
    std::vector<std::string> gaps_after(Sequence record) const {
        std::vector<std::string> reasons;
        for (const SaveGap& gap : gaps_) {
            if (gap.last > record) reasons.push_back(gap.why);
        }
        return reasons;
    }

    /// If that needs a read, it also serves a page of the remaining matches.
    Status load_contents(std::span<Edit> edits) {
        std::vector<WantedContent> wanted;
        for (Edit& edit : edits) add_missing_contents(edit, wanted);
        if (!query_.with_content || wanted.empty()) return {};
        std::uint64_t bytes = 0;
        for (Match& match : matches_) {
            bytes += content_bytes_of(match.edit);
            if (bytes > kPageBytes) break;
            add_missing_contents(match.edit, wanted);
        }
        return cursor_.load(wanted);
    }

    /// The newest edit, for a caller that acts on it.
    Result<std::optional<Edit>> find_one() {
        set_thorough();
        CFSGATE_TRY(matches(1));
        const auto gaps = gaps_after(matches_.empty() ? query_.after : matches_.front().position);
        if (!gaps.empty()) {
            return fail(Errno::Corrupt,
                        "the last edit is unknown: " + gaps.front() +
                            "; choose a version from cfsgate history and restore it");
        }
        if (matches_.empty()) return std::optional<Edit>();
        Edit edit = std::move(matches_.front().edit);
        matches_.clear();
        CFSGATE_TRY(load_contents({&edit, 1}));
        return std::optional(std::move(edit));
    }

private:
    bool selects(const Save& save) const {
        return (!record_ || save.sequence == *record_) && query_.selects(save.path);
    }

    GroupReader begin_pass(SaveFilter filter) {
        if (!filter.save) {
            filter.save = [this](const Save& save) {
                return save.stamp.time >= query_.since - kEditSecondsMax &&
                       save.stamp.time <= query_.until + kEditSecondsMax;
            };
        }
        cursor_.seek(start_);
        return {cursor_,
                {std::move(filter), [this](const Save& save) { return selects(save); },
                 query_.after, is_thorough_}};
    }

    SaveFilter filter_for(const RelatedSaves& related) const {
        if (record_ && related.empty())
            return {.save = [this](const Save& save) { return selects(save); }};
        SaveFilter filter{.path = [this, &related](const std::string& path) {
            return (!record_ && query_.selects(path)) || related.has_path(path);
        }};
        if (!related.empty())
            filter.linked = [&related](const SaveLinks& links) { return related.has_links(links); };
        return filter;
    }

    /// False if the passes have not settled.
    Result<bool> find_narrowly(std::size_t most) {
        RelatedSaves related;
        for (int pass = 0; pass < kNarrowPassesMax; ++pass) {
            const RelatedSaves grouped = related;
            GroupReader reader = begin_pass(filter_for(grouped));
            CFSGATE_TRY(collect(reader, most, &related));
            if (related == grouped) return true;
        }
        return false;
    }

    /// Replaces the matches. `related`, if given, receives what their groups depend on.
    Status collect(GroupReader& reader, std::size_t most, RelatedSaves* related) {
        matches_.clear();
        reader.stop_at(query_.after);
        while (true) {
            const auto found = CFSGATE_TRY(reader.next());
            if (!found) break;
            if (related != nullptr) {
                related->add(reader.saves(), *found->group);
                for (const std::size_t other : found->group->other_groups)
                    related->add(reader.saves(), reader.groups()[other]);
            }
            const Sequence position = reader.saves()[found->last].sequence;
            if (position >= query_.before) continue;
            Edit edit = make_edit(reader.saves(), *found->group);
            edit.is_partial = reader.has_overflowed();
            const bool is_by_number = record_ && query_.path.empty();
            if (!is_wanted(edit) ||
                (is_by_number && !ends_part_of(edit, reader.saves(), *found->group, position)))
                continue;
            matches_.push_back({std::move(edit), position});
            // A state transfer has one edit for each file.
            if (matches_.size() >= most) reader.stop_at(Sequence(position.value() - 1));
        }
        is_at_end_ = matches_.size() < most;
        gaps_ = reader.gaps();
        return {};
    }

    bool is_wanted(const Edit& edit) const {
        return edit.time >= query_.since && edit.time <= query_.until &&
               std::ranges::any_of(edit.files, [this](const FileEdit& file) {
                   return query_.selects(file.path) || query_.selects(file.earlier_path());
               });
    }

    SaveCursor cursor_;
    Sequence start_ = cursor_.position();
    EditQuery query_;  ///< of the edits that were not found yet
    std::optional<Sequence> record_;
    /// Only for the first matches. Each pass restarts, so a long listing would take quadratic time.
    bool is_narrow_;
    bool is_thorough_ = false;
    bool is_at_end_ = false;
    std::size_t read_ahead_ = 0;
    std::optional<GroupReader> wide_reader_;
    std::deque<Match> matches_;
    std::vector<SaveGap> gaps_;
};

bool EditQuery::selects(const std::string& file) const {
    return is_within(file, path) && (!guest || guest_of(file) == guest);
}

EditSearch::EditSearch(std::unique_ptr<EditFinder> finder, EditQuery query)
    : finder_(std::move(finder)), query_(std::move(query)) {}
EditSearch::EditSearch(EditSearch&&) noexcept = default;
EditSearch& EditSearch::operator=(EditSearch&&) noexcept = default;
EditSearch::~EditSearch() = default;

Result<EditSearch> EditSearch::open(const SaveSource& source, const EditQuery& query,
                                    std::optional<Sequence> near) {
    SaveCursor cursor = CFSGATE_TRY(SaveCursor::open(source));
    cursor.seek_past_edits_of(near.value_or(query.before));
    return EditSearch(std::make_unique<EditFinder>(std::move(cursor), query), query);
}

EditSearch& EditSearch::thorough() {
    finder_->set_thorough();
    return *this;
}

Result<FoundEdits> EditSearch::next(std::size_t most) {
    FoundEdits found;
    std::uint64_t bytes = 0;
    while (most > 0 && !found.more) {
        auto* const matches = CFSGATE_TRY(finder_->matches(most - found.edits.size()));
        if (matches->empty()) break;
        const Sequence record = matches->front().position;
        for (; !matches->empty() && matches->front().position == record; matches->pop_front()) {
            Edit& edit = found.edits.emplace_back(std::move(matches->front().edit));
            edit.sequence = record;
            select_files(edit, [this](const std::string& path) { return query_.selects(path); });
            bytes += content_bytes_of(edit);
        }
        found.more = found.edits.size() >= most || bytes >= kPageBytes;
    }
    CFSGATE_TRY(finder_->load_contents(found.edits));
    if (found.more) query_.before = found.edits.back().sequence;
    found.gaps = finder_->gaps_after(found.more ? query_.before : query_.after);
    return found;
}

Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query, std::size_t most) {
    return CFSGATE_TRY(EditSearch::open(source, query)).next(most);
}

Result<Edit> find_last_edit(const SaveSource& source, const EditQuery& query) {
    SaveCursor cursor = CFSGATE_TRY(SaveCursor::open(source));
    cursor.seek_past_edits_of(query.before);
    EditFinder finder(std::move(cursor), query);
    std::optional<Edit> edit = CFSGATE_TRY(finder.find_one());
    if (edit) return std::move(*edit);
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

Result<Edit> find_whole_edit(const SaveSource& source, Sequence record, const std::string& path) {
    SaveCursor cursor = CFSGATE_TRY(SaveCursor::open(source));
    cursor.seek_past_edits_of(record);
    EditFinder finder(std::move(cursor), {.path = path, .after = Sequence(record.value() - 1)},
                      record);
    std::optional<Edit> edit = CFSGATE_TRY(finder.find_one());
    if (edit) return std::move(*edit);
    return fail(Errno::NotFound, "no edit ends with that change; see cfsgate history");
}

}  // namespace cfsgate::store
