// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/unpack_survey.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/layout.h"
#include "store/files/snapshot.h"
#include "store/files/snapshot_list.h"
#include "store/files/state_file.h"
#include "store/recovery/plan.h"
#include "store/recovery/survey.h"

namespace cfsgate::store {
namespace {

/// An unpack restores the mtime, but it cannot set the ctime.
struct UnpackTimes {
    std::pair<std::int64_t, std::int64_t> modified;
    std::pair<std::int64_t, std::int64_t> placed;
};

std::optional<UnpackTimes> unpack_times(const std::string& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0) return {};
    return UnpackTimes{{info.st_mtim.tv_sec, info.st_mtim.tv_nsec},
                       {info.st_ctim.tv_sec, info.st_ctim.tv_nsec}};
}

class UnpackSurveyor {
public:
    UnpackSurveyor(std::string directory, StateFile state, UnpackTimes state_times)
        : directory_(std::move(directory)),
          state_(std::move(state)),
          state_times_(std::move(state_times)),
          last_segment_(segment_name(state_.journal.segment)) {
        evidence_.clean = state_.clean();
        evidence_.has_manifest = state_.manifest.has_value();
    }

    Result<UnpackEvidence> run(const std::vector<std::uint64_t>& segments,
                               std::vector<SnapshotFile> snapshots) {
        std::vector<std::uint64_t> later;
        for (const std::uint64_t number : segments) {
            if (number > state_.journal.segment) later.push_back(number);
            if (number < state_.journal.segment) examine_older_segment(number);
        }
        const Sequence newest_snapshot = snapshots.empty() ? Sequence() : snapshots.back().journal;
        std::erase_if(snapshots, [&](const SnapshotFile& one) { return !may_be_newer(one); });
        const bool may_overrun = state_.clean() && state_was_restored_over(last_segment_);
        if (later.empty() && snapshots.empty() && unrelated_.empty() && !may_overrun) {
            return UnpackEvidence{};
        }

        const auto last = CFSGATE_TRY(scan(state_.journal.segment));
        const Sequence end =
            last ? Sequence(last->first.value() + last->records - 1) : state_.journal.last;
        evidence_.overrun = state_.clean() && end > state_.journal.last;
        CFSGATE_TRY(examine_later_segments(later, end, newest_snapshot));
        examine_snapshots(snapshots, state_.clean() ? state_.journal.last : end);
        select_files();
        if (evidence_.files.empty() && !evidence_.overrun) return UnpackEvidence{};
        if (last && !last->cut_short() && !last->damaged) CFSGATE_TRY(examine_archive());
        return std::move(evidence_);
    }

private:
    std::string path(const std::string& name) const { return directory_ + "/" + name; }

    bool is_listed(const std::string& name) const {
        return state_.manifest &&
               std::ranges::find(*state_.manifest, name) != state_.manifest->end();
    }

    bool state_was_placed_after(const std::string& name) const {
        const auto times = unpack_times(path(name));
        return times && state_times_.placed > times->placed;
    }

    /// `state` was written before the file, but placed after it.
    bool state_was_restored_over(const std::string& name) const {
        const auto times = unpack_times(path(name));
        return times && state_times_.placed > times->placed &&
               state_times_.modified < times->modified;
    }

    /// None if the segment is missing, unreadable or from another store.
    Result<std::optional<SegmentInfo>> scan(std::uint64_t number) const {
        auto info = scan_segment(directory_, number, state_.ids.store, nullptr);
        if (info) return std::optional(std::move(*info));
        if (is_damage(info.error()) || info.error().code == Errno::NotFound) {
            return std::optional<SegmentInfo>();
        }
        return tl::unexpected(info.error());
    }

    bool is_foreign_segment(std::uint64_t number) const {
        const auto header = read_segment_header(directory_, number);
        return header && header->store_id != state_.ids.store;
    }

    void examine_older_segment(std::uint64_t number) {
        const std::string name = segment_name(number);
        if (state_.manifest ? !is_listed(name) : is_foreign_segment(number)) {
            unrelated_.push_back(name);
        }
    }

    /// Also collects the snapshots that `state` does not account for, although they are not newer.
    bool may_be_newer(const SnapshotFile& snapshot) {
        if (is_listed(snapshot.file)) return false;
        const auto header = read_snapshot_header(path(snapshot.file));
        const bool foreign = header && header->store_id != state_.ids.store;
        if (!foreign && snapshot.journal > state_.journal.last) return true;
        if (foreign || state_.manifest) unrelated_.push_back(snapshot.file);
        return false;
    }

    /// A crash can leave an unannounced segment, but only an empty one that follows the journal or a
    /// snapshot.
    Status examine_later_segments(const std::vector<std::uint64_t>& numbers, Sequence end,
                                  Sequence newest_snapshot) {
        std::optional<Sequence> first;
        for (const std::uint64_t number : numbers) {
            const auto info = CFSGATE_TRY(scan(number));
            if (info && !first) first = info->first;
            if (info && (info->records > 0 ||
                         info->first.value() > std::max(end, newest_snapshot).value() + 1)) {
                const bool gap = first.value_or(info->first).value() > end.value() + 1;
                note_newer(segment_name(number),
                           gap ? NewerData::JournalAfterGap : NewerData::ContiguousJournal);
            } else {
                (is_foreign_segment(number) ? unrelated_ : unused_).push_back(segment_name(number));
            }
        }
        return {};
    }

    void examine_snapshots(const std::vector<SnapshotFile>& snapshots, Sequence end) {
        // Without a manifest, a snapshot alone can be the result of a crash, after which a failed
        // start may have rewritten `state`.
        const bool needs_times = !state_.manifest && !state_.clean() && newer_.empty();
        for (const SnapshotFile& snapshot : snapshots) {
            if (snapshot.journal <= end) {
                if (state_.manifest) unrelated_.push_back(snapshot.file);
            } else if (!needs_times || state_was_restored_over(snapshot.file)) {
                note_newer(snapshot.file, snapshot.kind == SnapshotKind::Automatic
                                              ? NewerData::AutomaticSnapshot
                                              : NewerData::NamedSnapshot);
            }
        }
    }

    void note_newer(const std::string& name, NewerData kind) {
        newer_.push_back(name);
        evidence_.newer = std::max(evidence_.newer, kind);
    }

    void select_files() {
        const auto precedes_state = [&](const auto& name) { return state_was_placed_after(name); };
        if (newer_.empty() && !evidence_.overrun) {
            // A file that arrived after `state` was put there deliberately.
            std::erase_if(unrelated_, [&](const auto& name) { return !precedes_state(name); });
            if (unrelated_.empty()) return;
        }
        evidence_.state_placed_later = std::ranges::all_of(newer_, precedes_state) &&
                                       (!evidence_.overrun || precedes_state(last_segment_));
        std::vector<std::string>& files = evidence_.files;
        for (const auto* names : {&newer_, &unrelated_, &unused_}) {
            files.insert(files.end(), names->begin(), names->end());
        }
        if (evidence_.overrun) files.push_back(last_segment_);
        if (state_.manifest && !is_listed(kPurgedFileName) && precedes_state(kPurgedFileName)) {
            files.emplace_back(kPurgedFileName);
        }
        std::ranges::sort(files);
    }

    Status examine_archive() {
        const Survey rest =
            CFSGATE_TRY(survey_store(directory_, state_, SurveyDepth::Full, evidence_.files));
        evidence_.complete = !plan_recovery(rest, {.automatic_only = true}).refusal;
        if (state_.clean() && state_.tree) {
            const auto sum = sum_file(path(kTreeFileName));
            evidence_.tree_intact = sum && *sum == *state_.tree;
        }
        return {};
    }

    const std::string directory_;
    const StateFile state_;
    const UnpackTimes state_times_;
    const std::string last_segment_;
    UnpackEvidence evidence_;
    std::vector<std::string> newer_;      ///< contain or imply changes that `state` does not know
    std::vector<std::string> unrelated_;  ///< from another store, or history that `state` omits
    std::vector<std::string> unused_;     ///< unannounced segments without valid records
};

}  // namespace

Result<UnpackEvidence> survey_unpack(const std::string& directory) {
    // In this order, a running daemon has announced every listed file in the `state` that is read.
    const auto segments = segment_numbers(directory);
    if (!segments && segments.error().code == Errno::NotFound) return UnpackEvidence{};
    if (!segments) return tl::unexpected(segments.error());
    auto snapshots = CFSGATE_TRY(list_snapshots(directory));
    const auto times = unpack_times(directory + "/" + kStateFileName);
    auto state = read_state_file(directory);
    // Whoever needs `state` reports its absence or corruption. The oldest format names no segment.
    if (!times || !state || state->journal.segment == 0 ||
        state->word == StateFile::Word::Filling) {
        return UnpackEvidence{};
    }
    return UnpackSurveyor(directory, std::move(*state), *times)
        .run(*segments, std::move(snapshots));
}

}  // namespace cfsgate::store
