// SPDX-License-Identifier: Apache-2.0
// The requests that copy a whole state.
#include <filesystem>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/target_file.h"
#include "gateway/queries/queries.h"
#include "replication/lineage/lineage_file.h"
#include "store/base/clock.h"
#include "store/config_db/config_db.h"
#include "store/files/state_file.h"
#include "store/rescue/backup.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The tree as it is now, as the bytes of a backup (store/rescue/backup.h). The command writes them where
/// they are wanted: the daemon writes to no place that it does not own, since a disk that hangs would
/// keep the daemon from ending, and its transaction would keep all old pages of the tree.
Result<responses::BackedUp> respond(ControlContext& context, const requests::Tree&,
                                    const std::stop_token&) {
    store::BackupHeader header;
    header.time = system_wall_clock()();
    header.file_system = context.store.file_system_id();
    header.former = CFSGATE_TRY(store::read_state_file(context.state_directory)).former;
    header.node = CFSGATE_TRY(context.status(false)).node;
    std::string bytes;
    {
        const auto view = CFSGATE_TRY(
            replication::read_with_lineage(context.state_directory, context.store, header.lineage));
        bytes = CFSGATE_TRY(store::encode_backup(header, *view));
    }
    responses::BackedUp answer = queries::describe_backup(header);
    answer.body = std::move(bytes);
    return answer;
}

/// The response of `tree`, with its body written to a file.
Result<responses::BackedUp> respond(ControlContext& context, const requests::Backup& request,
                                    const std::stop_token& stop) {
    const store::BackupTarget target{
        .file = request.file,
        .temporary = request.temporary.value_or(store::temporary_beside(request.file)),
        .replace = request.force,
        .progress = [stop](std::uint64_t, std::uint64_t) -> Status {
            if (!stop.stop_requested()) return {};
            return fail(Errno::Interrupted,
                        "cannot finish the backup: the daemon is stopping; repeat the request");
        }};
    if (std::filesystem::path(target.temporary).parent_path() !=
        std::filesystem::path(target.file).parent_path()) {
        return fail(Errno::Invalid, "invalid temporary file '" + target.temporary +
                                        "': expected a path in the directory of " + target.file);
    }
    responses::BackedUp response;
    const auto prepare = [&]() -> Result<TargetWriter> {
        response = CFSGATE_TRY(respond(context, requests::Tree(), stop));
        std::string bytes = std::exchange(response.body, {}).value_or("");
        return [target, bytes = std::move(bytes)] { return store::save_backup(target, bytes); };
    };
    CFSGATE_TRY(write_target_file(context, {target.file, target.temporary}, prepare, stop));
    response.file = target.file;
    return response;
}

Result<responses::Exported> respond(ControlContext& context, const requests::Export& request,
                                    const std::stop_token& stop) {
    responses::Exported response;
    const auto prepare = [&]() -> Result<TargetWriter> {
        std::string lineage;
        const auto view = CFSGATE_TRY(
            replication::read_with_lineage(context.state_directory, context.store, lineage));
        store::ConfigDb database{
            .head = view->head(), .entries = {}, .lineage = std::move(lineage)};
        database.entries = CFSGATE_TRY(store::copy_entries(*view));
        response = {database.head.version.value(), database.entries.size()};
        return [file = request.file, database = std::move(database)] {
            return store::write_config_db(file, database);
        };
    };
    CFSGATE_TRY(write_target_file(context, {request.file}, prepare, stop));
    return response;
}

/// An earlier state in the format of a backup, and the inodes in it whose content was purged.
Result<responses::CheckedOut> respond(ControlContext& context, const requests::Checkout& request,
                                      const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    const store::PastState state = CFSGATE_TRY(query_source(context).state_at(request.at));
    responses::CheckedOut answer{queries::describe_position(state.point())};
    CFSGATE_TRY(state.tree->for_each_header([&](const Inode& inode) {
        if (state.is_purged(inode)) answer.purged.push_back(inode.number.value());
        return Status();
    }));
    store::BackupHeader header;
    answer.body = CFSGATE_TRY(store::encode_backup(header, *state.tree));
    return answer;
}

}  // namespace cfsgate::gateway::daemon
