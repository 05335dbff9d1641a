// SPDX-License-Identifier: Apache-2.0
#include "store/recovery/rebuild.h"

#include <string>
#include <utility>

#include "store/files/snapshot.h"

namespace cfsgate::store {

Status load_snapshot(const PastSource& source, SurveyedSnapshot& snapshot, WritableTree& tree) {
    Status added;
    auto header = read_snapshot_file(source.directory + "/" + snapshot.file,
                                     [&](const Inode& inode, std::string_view content) {
                                         added = tree.add(inode, content);
                                         return added;
                                     });
    // A failure to write the new tree says nothing about the snapshot.
    if (!added &&
        (added.error().code == Errno::NoSpace || added.error().code == Errno::InputOutput)) {
        return added;
    }
    note_snapshot_read(snapshot, source.ids.store, header);
    if (snapshot.fault) return {};
    tree.set_head(header->head);
    tree.set_journal(header->journal);
    return tree.set_all_names_versions(header->head.version);
}

BaseLoader loader_into(const PastSource& source, lmdb::Environment& environment) {
    return [&source, &environment](SurveyedSnapshot* snapshot) -> Status {
        auto tree = CFSGATE_TRY(TreeWriter::make_new(
            CFSGATE_TRY(lmdb::Transaction::write(environment)), source.ids, TreeHead{}));
        if (snapshot != nullptr) CFSGATE_TRY(load_snapshot(source, *snapshot, *tree));
        return snapshot != nullptr && snapshot->fault ? Status() : tree->commit();
    };
}

Result<RecoveryPlan> load_planned_base(const PastSource& source, Survey& survey,
                                       const RecoveryGoal& goal, const BaseLoader& load) {
    while (true) {
        RecoveryPlan plan = plan_recovery(survey, goal);
        if (plan.refusal) return plan;
        if (plan.route.base != BaseKind::Snapshot) {
            CFSGATE_TRY(load(nullptr));
            return plan;
        }
        SurveyedSnapshot& snapshot = survey.snapshots[plan.route.snapshot];
        if (!snapshot.verified) {
            // The plan relied on the file's name, which is wrong if somebody has renamed the file.
            const auto header = read_snapshot_header(source.directory + "/" + snapshot.file);
            if (header && header->journal != snapshot.at) {
                note_snapshot_read(
                    snapshot, source.ids.store,
                    read_snapshot_file(source.directory + "/" + snapshot.file, nullptr));
                continue;
            }
        }
        CFSGATE_TRY(load(&snapshot));
        if (!snapshot.fault) return plan;
    }
}

Status verify_rebuild(const PastSource& source, Survey survey, Sequence upto) {
    const RecoveryGoal goal{.upto = upto, .automatic_only = true};
    RecoveryPlan plan = plan_recovery(survey, goal);
    while (!plan.refusal && plan.route.base == BaseKind::Snapshot) {
        SurveyedSnapshot& snapshot = survey.snapshots[plan.route.snapshot];
        if (snapshot.verified) break;
        note_snapshot_read(snapshot, source.ids.store,
                           read_snapshot_file(source.directory + "/" + snapshot.file, nullptr));
        plan = plan_recovery(survey, goal);
    }
    if (plan.refusal) {
        return fail(Errno::Corrupt, "no valid snapshot and unbroken journal reach record " +
                                        std::to_string(upto.value()));
    }
    Status read = read_records(source.directory, source.ids.store, survey.journal, plan.route.after,
                               upto, [](Sequence, std::string_view) { return Status(); });
    if (read || read.error().code != Errno::NotFound) return read;
    return fail(Errno::Corrupt, read.error().detail);
}

}  // namespace cfsgate::store
