// SPDX-License-Identifier: Apache-2.0
#include "store/history/past_tree.h"

#include "store/change/replay.h"
#include "store/recovery/rebuild.h"

namespace cfsgate::store {
namespace {

Result<MemoryTree> load_past_tree_once(const PastSource& source, Sequence at) {
    Survey survey = CFSGATE_TRY(survey_store(source));
    MemoryTree tree;
    const auto load = [&](SurveyedSnapshot* snapshot) {
        tree = MemoryTree();
        return snapshot == nullptr ? Status() : load_snapshot(source, *snapshot, tree);
    };
    if (CFSGATE_TRY(load_planned_base(source, survey, {.upto = at}, load)).refusal) {
        for (const SurveyedSnapshot& snapshot : survey.snapshots) {
            if (snapshot.fault) return tl::unexpected(*snapshot.fault);
        }
        return not_in_history(at);
    }
    CFSGATE_TRY(advance_tree(source, survey.journal, tree, at));
    return tree;
}

}  // namespace

tl::unexpected<Error> not_in_history(Sequence at, const std::string& why) {
    return fail(Errno::NotFound, "the history no longer contains journal record " +
                                     std::to_string(at.value()) + why);
}

Result<MemoryTree> load_snapshot_tree(const PastSource& source, const SnapshotFile* base) {
    MemoryTree tree;
    if (base == nullptr) return tree;
    SurveyedSnapshot snapshot;
    snapshot.file = base->file;
    CFSGATE_TRY(load_snapshot(source, snapshot, tree));
    if (snapshot.fault) return tl::unexpected(*snapshot.fault);
    return tree;
}

Status advance_tree(const PastSource& source, const JournalSurvey& journal, MemoryTree& tree,
                    Sequence upto, const ReplayWatch& watch) {
    return read_records(
        source.directory, source.ids.store, journal, tree.journal(), upto,
        [&](Sequence sequence, std::string_view payload) -> Status {
            const auto entry = CFSGATE_TRY(replay_next(tree, payload));
            return watch ? watch(tree, sequence, payload, entry) : Status();
        },
        source.index);
}

Result<MemoryTree> load_past_tree(const PastSource& source, Sequence at) {
    return persistently([&] { return load_past_tree_once(source, at); });
}

}  // namespace cfsgate::store
