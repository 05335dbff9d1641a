// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/edit_search.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <iterator>
#include <set>
#include <utility>

#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/history/saves/condense.h"
#include "store/model/path.h"

namespace cfsgate::store {
namespace {

/// Bounds the saves that one pass over the journal keeps, and the contents of one result.
constexpr std::uint64_t kSearchBytes = 8ULL << 20;
/// No edit lasts longer.
constexpr std::int64_t kEditSecondsMax = 24LL * 3600;
/// The longest pause within the deletion of a directory and its contents.
constexpr std::int64_t kDeletionSeconds = 5;

bool is_guest_file(const std::string& path, std::uint32_t vmid) {
    if (const auto guest = parse_guest_path(path)) return guest->vmid == vmid;
    return path.starts_with("firewall/") && path == "firewall/" + std::to_string(vmid) + ".fw";
}

class EditSearch {
public:
    EditSearch(const SaveSource& source, const EditQuery& query) : source_(source), query_(query) {}

    Result<FoundEdits> run() {
        const SaveLog log = CFSGATE_TRY(SaveLog::open(source_.files));
        const auto& parts = log.parts();
        const std::int64_t horizon = latest_continuation(parts);
        std::size_t count = parts.size();
        while (count > 0 && parts[count - 1].header.start.time > horizon &&
               parts[count - 1].header.start.sequence >= query_.before) {
            --count;
        }
        if (count == parts.size() && (parts.empty() || parts.back().header.end.time <= horizon))
            CFSGATE_TRY(search_journal(log));
        for (; count > 0 && !done_; --count) {
            const SavesPart& part = parts[count - 1];
            if (reached_ && *reached_ != part.header.end.sequence) {
                gaps_.emplace_back(
                    *reached_, "journal records " +
                                   std::to_string(part.header.end.sequence.value() + 1) + " to " +
                                   std::to_string(reached_->value()) + " are missing");
            }
            auto saves = log.read(part, filter());
            if (!saves && !is_damage(saves.error())) return tl::unexpected(saves.error());
            if (!saves) gaps_.emplace_back(part.header.end.sequence, saves.error().detail);
            prepend(saves ? std::move(*saves) : std::vector<Save>(), part.header.start);
        }
        for (const auto& file : log.unusable()) {
            if (!done_ && reached_ && file.file < saves_file_name(*reached_))
                gaps_.emplace_back(*reached_, file.why.detail);
        }
        const Sequence oldest = found_.more ? found_.edits.back().sequence : query_.after;
        for (auto& [last, why] : gaps_) {
            if (last > oldest) found_.gaps.push_back(std::move(why));
        }
        return std::move(found_);
    }

private:
    /// The time of the last save that can continue an edit in the requested range.
    std::int64_t latest_continuation(const std::vector<SavesPart>& parts) const {
        for (const SavesPart& part : parts) {
            if (part.header.end.sequence >= query_.before)
                return part.header.end.time + kEditSecondsMax;
        }
        return INT64_MAX;
    }

    /// Only a guest's edit continues after a pause, and its next save shows whether it does.
    void keep_next_save_of_each_guest() {
        std::set<std::string> seen;
        std::vector<Save> kept;
        for (Save& save : saves_) {
            if (parse_guest_path(save.path) && seen.insert(save.path).second)
                kept.push_back(std::move(save));
        }
        saves_ = std::move(kept);
    }

    SaveFilter filter() const {
        return {.path =
                    [this](const std::string& path) {
                        return !path.empty() && is_within(path, query_.path) &&
                               (!query_.guest || is_guest_file(path, *query_.guest)) &&
                               !source_.ignored.contains(path);
                    },
                .save =
                    [this](const Save& save) {
                        return save.stamp.time >= query_.since - kEditSecondsMax &&
                               save.stamp.time <= query_.until + kEditSecondsMax;
                    }};
    }

    /// The journal is read forwards, so each pass keeps only its newest saves.
    Status search_journal(const SaveLog& log) {
        const SaveFilter wanted = filter();
        for (Sequence upto = source_.current; !done_;) {
            SaveTracker tracker = CFSGATE_TRY(tracker_after(source_.files, log, source_.ignored));
            HistoryPoint start = tracker.point();
            const Sequence beginning = start.sequence;
            std::deque<Save> kept;
            std::uint64_t bytes = 0;
            const Status read = tracker.advance(upto, [&](std::vector<Save>& saves) {
                const Sequence record = saves.front().sequence;
                for (Save& save : saves) {
                    if (!wanted.path(save.path) || !wanted.save(save)) continue;
                    bytes += weight_of(save);
                    kept.push_back(std::move(save));
                }
                while (!kept.empty() &&
                       (kept.front().sequence == start.sequence ||
                        (bytes > kSearchBytes && kept.front().sequence < kept.back().sequence &&
                         kept.front().sequence < record))) {
                    start = {kept.front().sequence, kept.front().version, kept.front().stamp.time};
                    bytes -= weight_of(kept.front());
                    kept.pop_front();
                }
                return Status();
            });
            if (!read && read.error().code != Errno::NotFound && !is_damage(read.error()))
                return read;
            if (!read) gaps_.emplace_back(upto, read.error().detail);
            prepend({std::move_iterator(kept.begin()), std::move_iterator(kept.end())}, start);
            if (start.sequence == beginning) break;
            upto = start.sequence;
        }
        return {};
    }

    /// `older` are the matching saves between `start` and those that were added before.
    void prepend(std::vector<Save> older, const HistoryPoint& start) {
        reached_ = start.sequence;
        if (!older.empty() && older.back().sequence >= query_.before)
            keep_next_save_of_each_guest();
        const bool changed = !older.empty();
        older.insert(older.end(), std::move_iterator(saves_.begin()),
                     std::move_iterator(saves_.end()));
        saves_ = std::move(older);
        if (changed) select();
        if (!found_.more && start.sequence > query_.after) return;
        done_ = std::all_of(found_.edits.begin(), found_.edits.end(), [&](const Edit& edit) {
            const std::int64_t earliest =
                std::int64_t{edit.first_time} - continuation_seconds(edit.path, edit.before);
            return start.time < earliest ||
                   std::int64_t{start.time} > edit.first_time + kEditSecondsMax;
        });
        // A burst of saves within one second must not exhaust the memory.
        std::uint64_t bytes = 0;
        for (const Save& save : saves_) bytes += weight_of(save);
        done_ = done_ || bytes > 3 * kSearchBytes;
    }

    void select() {
        found_.edits.clear();
        found_.more = false;
        std::uint64_t bytes = 0;
        for (Edit& edit : group_into_edits(saves_)) {
            if (edit.sequence <= query_.after || edit.sequence >= query_.before) continue;
            if (edit.stamp.time < query_.since || edit.stamp.time > query_.until) continue;
            if (query_.accept && !query_.accept(edit)) continue;
            if (found_.more && edit.sequence != found_.edits.back().sequence) break;
            bytes += (edit.before ? edit.before->size : 0) + (edit.after ? edit.after->size : 0);
            found_.edits.push_back(std::move(edit));
            found_.more = found_.edits.size() >= query_.most || bytes >= kSearchBytes;
        }
    }

    const SaveSource& source_;
    const EditQuery& query_;
    std::vector<Save> saves_;          ///< oldest first
    std::optional<Sequence> reached_;  ///< the search has covered the records after it
    std::vector<std::pair<Sequence, std::string>> gaps_;  ///< by their last record
    FoundEdits found_;
    bool done_ = false;
};

Result<std::optional<Edit>> last_edit(const SaveSource& source, EditQuery query) {
    query.most = 1;
    FoundEdits found = CFSGATE_TRY(find_edits(source, query));
    if (!found.gaps.empty()) {
        return fail(Errno::Corrupt, "the last edit is unknown: " + found.gaps.front() +
                                        "; choose a version from cfsgate history and restore it");
    }
    if (found.edits.empty()) return std::optional<Edit>();
    return std::optional(std::move(found.edits.front()));
}

/// Adds the deletions below a directory that directly precede its own.
Status add_deleted_contents(const SaveSource& source, UndoTarget& target) {
    Stamp later = target.edit.stamp;
    EditQuery query{.path = target.edit.path,
                    .before = Sequence(target.edit.sequence.value() + 1),
                    .most = SIZE_MAX};
    for (bool more = true; more;) {
        const FoundEdits found = CFSGATE_TRY(find_edits(source, query));
        for (const Edit& edit : found.edits) {
            if (edit.kind() != EditKind::Delete || edit.stamp.node != later.node ||
                std::int64_t{later.time} - edit.stamp.time > kDeletionSeconds) {
                return {};
            }
            target.tree.emplace(edit.path, *edit.before);
            target.position = std::min(target.position, Sequence(edit.first.value() - 1));
            later = edit.stamp;
            query.before = edit.sequence;
        }
        more = found.more;
    }
    return {};
}

}  // namespace

Result<FoundEdits> find_edits(const SaveSource& source, const EditQuery& query) {
    if (query.most == 0) return FoundEdits();
    return EditSearch(source, query).run();
}

Result<UndoTarget> find_undo_target(const SaveSource& source, const std::string& path) {
    const auto guest = parse_guest_path(path);
    EditQuery query{.path = guest ? "nodes" : path};
    if (guest) query.guest = guest->vmid;
    query.accept = [&](const Edit& edit) {
        if (guest) return edit.changes_content();
        return edit.path == path;
    };
    auto edit = CFSGATE_TRY(last_edit(source, query));
    if (!edit) {
        return fail(Errno::NotFound,
                    "'" + path +
                        (source.ignored.contains(path)
                             ? "' is runtime state, for which no edits are kept; see cfsgate log"
                             : "' has no edit in this node's history"));
    }
    UndoTarget target{std::move(*edit), {}, {}};
    target.position = Sequence(target.edit.first.value() - 1);
    if (!target.edit.before) return target;
    target.tree.emplace(path, *target.edit.before);
    if (target.edit.before->is_directory()) CFSGATE_TRY(add_deleted_contents(source, target));
    return target;
}

}  // namespace cfsgate::store
