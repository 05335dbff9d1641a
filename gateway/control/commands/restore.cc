// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "gateway/changes/sources.h"
#include "gateway/control/change_reports.h"
#include "gateway/control/command.h"
#include "gateway/control/edit_boundaries.h"
#include "gateway/file_system/by_path.h"
#include "gateway/queries/queries.h"
#include "store/model/operation_text.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

/// The save of a new file is listed as its creation and, unless it is empty, a write.
std::vector<responses::PlannedOperation> list_operations(const store::Plan& plan) {
    std::vector<responses::PlannedOperation> list;
    for (const store::Step& step : plan.steps) {
        store::OperationText text = store::describe(step.operation);
        const auto* const write = std::get_if<WriteFile>(&step.operation);
        if (write != nullptr && !step.expected) {
            list.push_back({"create", text.path, ""});
            if (write->data.empty()) continue;
        }
        list.push_back({std::move(text.what), std::move(text.path), std::move(text.detail)});
    }
    return list;
}

Result<std::string> path_to_restore(const ControlContext& context,
                                    const requests::Restore& request) {
    const bool is_otherwise_named = request.undo && (request.guest || request.edit_version);
    if (request.all || (is_otherwise_named && !request.path)) return std::string();
    if (!request.path)
        return fail(Errno::Invalid, "invalid request: missing string field \"path\"");
    std::string path = normalized_path(context.tree.stored_path(*request.path));
    if (!path.empty() || request.undo) return path;
    return fail(Errno::Invalid, "cannot restore the root directory by path; use --all");
}

Result<store::PastState> tree_to_restore(const ControlContext& context,
                                         const requests::Restore& request) {
    if (request.file) return tree_in_backup(*request.file, request.purged);
    if (request.time) return tree_at(context, store::At{*request.time});
    if (!request.at) return fail(Errno::Invalid, "invalid request: missing string field \"at\"");
    return tree_at(context, CFSGATE_TRY(store::parse_position(*request.at)));
}

ChangeOrder restore_order(const ControlContext& context, const requests::Restore& request,
                          const std::string& path, store::HistoryPoint& position) {
    const store::Proposal options{
        .omits =
            [&](const std::string& one) { return context.store.past().ignored().contains(one); },
        .credentials = request.credentials,
        .move_guests = request.move_guests,
        .restores_times = !request.file};
    return {.command = "restore",
            .source = restore_source(context,
                                     {[&] { return tree_to_restore(context, request); },
                                      {path},
                                      options,
                                      request.file.has_value(),
                                      std::ranges::count(request.purged, "/") > 0},
                                     position),
            .keeps_present = request.all,
            .advice = request.all ? "leave that out with a narrower path, or " : ""};
}

ChangeOrder undo_order(const ControlContext& context, const requests::Restore& request,
                       const std::string& path, store::Edit& undone) {
    UndoChoice choice{.query = {.path = path, .guest = request.guest}};
    if (request.edit_version) choice.version = Version(*request.edit_version);
    if (request.edit) choice.expected = Sequence(*request.edit);
    return {.command = "undo",
            .source = undo_source(context, std::move(choice), undone),
            .task = [&undone](const store::Plan& plan) { return undo_task(undone, plan); }};
}

}  // namespace

Result<responses::Restored> respond(ControlContext& context, const requests::Restore& request,
                                    const std::stop_token& stop) {
    const std::string path = CFSGATE_TRY(path_to_restore(context, request));
    store::HistoryPoint position;
    store::Edit undone;
    ChangeOrder order = request.undo ? undo_order(context, request, path, undone)
                                     : restore_order(context, request, path, position);
    insist_on_preview(request, order);
    const ChangeOutcome outcome = CFSGATE_TRY(execute(context, order, stop));

    responses::Restored response;
    describe_changes(outcome, request.dry_run, response);
    response.position = queries::describe_position(position);
    if (request.undo) {
        const auto& first = std::ranges::min(undone.files, {}, &store::FileEdit::previous);
        response.position = {first.previous.value(), first.previous_version.value(), undone.time,
                             undone.sequence.value(), undone.version.value()};
        if (request.dry_run) describe_boundaries(context, undone, response);
    }
    for (const store::LeftPath& left : outcome.plan.left)
        response.left.push_back({left.path, left.why});
    auto operations = list_operations(outcome.plan);
    response.total = operations.size();
    if (request.dry_run) response.operations = std::move(operations);
    response.snapshot = outcome.snapshot;
    return response;
}

}  // namespace cfsgate::gateway::daemon
