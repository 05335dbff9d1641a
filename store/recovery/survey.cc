// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/survey.h"

#include <algorithm>
#include <utility>

#include "store/files/snapshot_list.h"

namespace cfsgate::store {
namespace {

bool is_ignored(const std::vector<std::string>& ignored, const std::string& name) {
    return std::ranges::find(ignored, name) != ignored.end();
}

/// Returns the record of the newest valid automatic snapshot.
Sequence verify_snapshots(const std::string& directory, std::uint64_t store_id, Survey& survey) {
    Sequence newest;
    for (auto one = survey.snapshots.rbegin(); one != survey.snapshots.rend(); ++one) {
        note_snapshot_read(*one, store_id,
                           read_snapshot_file(directory + "/" + one->file, nullptr));
        if (one->fault) {
            survey.damage.push_back({one->file, one->fault->detail});
        } else if (one->automatic) {
            newest = std::max(newest, one->at);
        }
    }
    return newest;
}

}  // namespace

void note_snapshot_read(SurveyedSnapshot& snapshot, std::uint64_t store_id,
                        const Result<SnapshotHeader>& header) {
    if (!header) {
        snapshot.fault = header.error();
    } else if (header->store_id != store_id) {
        snapshot.fault = Error{Errno::Corrupt, snapshot.file + ": belongs to another store"};
    } else {
        snapshot.at = header->journal;
        snapshot.version = header->head.version;
    }
    snapshot.verified = !snapshot.fault;
}

Result<std::vector<std::uint64_t>> segment_numbers_except(const std::string& directory,
                                                          const std::vector<std::string>& ignored) {
    auto numbers = CFSGATE_TRY(segment_numbers(directory));
    std::erase_if(numbers,
                  [&](std::uint64_t number) { return is_ignored(ignored, segment_name(number)); });
    return numbers;
}

Result<Survey> survey_store(const std::string& directory, const StateFile& state, SurveyDepth depth,
                            const std::vector<std::string>& ignored) {
    Survey survey;
    survey.from_empty = state.from_empty;
    for (SnapshotFile& found : CFSGATE_TRY(list_snapshots(directory))) {
        if (is_ignored(ignored, found.file)) continue;
        SurveyedSnapshot& snapshot = survey.snapshots.emplace_back();
        snapshot.file = std::move(found.file);
        snapshot.automatic = found.kind == SnapshotKind::Automatic;
        snapshot.at = found.journal;
    }
    if (depth == SurveyDepth::Names) return survey;
    const auto numbers = CFSGATE_TRY(segment_numbers_except(directory, ignored));
    if (depth == SurveyDepth::Headers) {
        const auto headers = CFSGATE_TRY(JournalReader::open(directory, state.ids.store, numbers));
        survey.journal = outline_journal(headers.segments());
        return survey;
    }
    const Sequence covered = verify_snapshots(directory, state.ids.store, survey);
    survey.journal = CFSGATE_TRY(scan_journal(directory, state, numbers, covered, survey.damage));
    return survey;
}

Result<Survey> survey_store(const PastSource& source, const std::vector<std::string>& ignored) {
    StateFile state;
    state.ids = source.ids;
    state.from_empty = source.from_empty;
    return survey_store(source.directory, state, SurveyDepth::Headers, ignored);
}

}  // namespace cfsgate::store
