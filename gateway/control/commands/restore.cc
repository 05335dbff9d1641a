// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <vector>

#include "gateway/control/past.h"
#include "gateway/control/restore/restorer.h"
#include "gateway/file_system/by_path.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

json plan_to_json(const store::RestorePlan& plan) {
    json left = json::array();
    for (const auto& entry : plan.left) left.push_back({{"path", entry.path}, {"why", entry.why}});
    return left;
}

json list_of(const std::vector<Operation>& operations) {
    json list = json::array();
    for (const Operation& operation : operations) {
        const store::OperationText text = store::describe(operation);
        list.push_back({{"what", text.what}, {"path", text.path}, {"detail", text.detail}});
    }
    return list;
}

Result<TreeThen> source_of(const ControlContext& context, const requests::Restore& request,
                           const std::string& path) {
    if (request.file) return tree_in_backup(context, *request.file, request.purged);
    if (request.undo) return tree_before_last_edit(context, path, request.edit, request.force);
    if (request.time) return tree_at(context, store::At{*request.time});
    if (!request.at) return fail(Errno::Invalid, "invalid request: missing string field \"at\"");
    return tree_at(context, CFSGATE_TRY(store::parse_position(*request.at)));
}

Result<json> answer_restore(ControlContext& context, const requests::Restore& request,
                            const std::stop_token& stop) {
    std::string path;
    if (!request.all) {
        if (!request.path)
            return fail(Errno::Invalid, "invalid request: missing string field \"path\"");
        path = store::normalized_path(context.tree.stored_path(*request.path));
        if (path.empty()) {
            return fail(Errno::Invalid, "cannot restore the root directory by path; use --all");
        }
    }
    const RestoreOrder order{
        .source = [&] { return source_of(context, request, path); },
        .paths = {path},
        .dry_run = request.dry_run,
        .move_guests = request.move_guests,
        .credentials = request.credentials,
        .force = request.force,
        .restores_times = !request.file,
        .keeps_present = request.all,
        .reviewed_guests = request.reviewed ? std::optional(request.guests) : std::nullopt};
    const RestoreOutcome outcome = CFSGATE_TRY(restore_paths(context, order, stop));
    json answer{{"position", outcome.position},
                {"left", plan_to_json(outcome.plan)},
                {"guests", describe_guest_changes(outcome.guests)},
                {"total", outcome.plan.operations.size()},
                {"dry_run", request.dry_run}};
    if (!outcome.snapshot.empty()) answer["snapshot"] = outcome.snapshot;
    if (!request.dry_run) return answer;
    answer["operations"] = list_of(outcome.plan.operations);
    const std::string refusal = request.force ? "" : override_needed(outcome.guests);
    if (!refusal.empty()) answer["refusal"] = refusal;
    return answer;
}

}  // namespace

extern const ControlCommand kRestore = serve(answer_restore);

}  // namespace cfsgate::gateway::daemon
