// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/operation_log.h"

#include <algorithm>
#include <utility>

#include "clients/cluster/executor/procedures.h"

namespace cfsgate::clients {
namespace {

Status restore_logged_key(Environment& environment, const Action& action) {
    const Target& target = action.target;
    const InstallKey& install = *action.as<InstallKey>();
    const auto remote = target.kind == Target::Kind::Ssh ? environment.remote(target) : nullptr;
    Node& node = remote ? *remote : environment.local();
    // Otherwise the step never took effect, or a later rotation has replaced its key.
    if (CFSGATE_TRY(node.read_file(install.path)) != install.key) return {};
    const RestoreKey restore{install.path, install.previous};
    environment.report("rolling back: " + describe(Action{target, restore}));
    CFSGATE_TRY(node.perform(restore));
    return {};
}

}  // namespace

OperationLog::OperationLog(Environment& environment, const std::string& state_directory,
                           LogScope scope, std::string command)
    : environment_(environment),
      path_(operation_log_path(state_directory, scope)),
      id_(std::to_string(environment.clock().wall_time())),
      command_(std::move(command)) {}

Status OperationLog::recover() {
    const auto text = environment_.local().read_file(path_);
    if (!text && text.error().code == Errno::NotFound) return {};
    auto killed = parse_operation_record(CFSGATE_TRY(text));
    if (!killed) {
        return fail(Errno::BadMessage, "cannot read the operation log " + path_ + ": " +
                                           killed.error().detail +
                                           "; delete it and repeat this command");
    }
    earlier_ = *killed;
    unsettled_ = killed->earlier;
    unsettled_.insert(unsettled_.begin(), *killed);
    std::erase_if(unsettled_,
                  [&](const OperationProgress& one) { return one.is_settled_by(command_); });
    environment_.report("Note: an earlier command was interrupted at " + describe(*killed));
    for (const Action& action : killed->keys) {
        // An offline node must not block other changes. The validator reports keys that differ.
        if (const Status restored = restore_logged_key(environment_, action); !restored) {
            environment_.report("Warning: cannot restore the previous authkey: " +
                                restored.error().detail + "; run 'cfsgate cluster rekey'");
        }
    }
    due_ = std::move(killed->starts);
    return {};
}

std::string OperationLog::kept_configuration() const {
    return parse_operation_record(environment_.local().read_file(path_).value_or(""))
        .value_or(OperationRecord())
        .kept_configuration;
}

void OperationLog::take_over_final_actions(const ClusterState& state, Plan& plan) {
    for (const Action& action : std::exchange(due_, {})) {
        const std::string text = describe(action);
        const auto is_same = [&](const Action& own) { return describe(own) == text; };
        if (std::ranges::any_of(plan.afterwards, is_same)) continue;
        if (action.target.kind == Target::Kind::Local || state.is_online(action.target.name)) {
            plan.afterwards.push_back(action);
            continue;
        }
        environment_.report("finishing the interrupted command: " + text);
        if (const Status started = ActionRunner(environment_, nullptr).perform(action); !started) {
            environment_.report("Warning: cannot " + text + ": " + started.error().detail +
                                "; it starts when that node boots");
        }
    }
}

Status OperationLog::record(const Plan& plan, std::size_t step) {
    OperationRecord& record = own_.emplace(record_before(plan, step, id_));
    record.command = command_;
    record.earlier = unsettled_;
    const auto written =
        environment_.local().perform(WriteHostFile{path_, encode_operation_record(record), 0600});
    // A full disk must not prevent a repair, unless recovery depends on the record.
    if (written || !record.is_needed()) return {};
    return fail(written.error().code, "cannot write the operation log: " + written.error().detail);
}

Status OperationLog::finish(bool has_succeeded, bool has_steps_in_effect) {
    std::optional<OperationRecord> kept = has_steps_in_effect ? own_ : earlier_;
    if (has_succeeded) kept.reset();
    if (has_succeeded && !unsettled_.empty()) {
        kept = OperationRecord{unsettled_.front(), id_};
        kept->earlier.assign(unsettled_.begin() + 1, unsettled_.end());
    }
    if (kept) kept->starts.clear();
    NodeOperation last = RemoveFile{path_};
    if (kept) last = WriteHostFile{path_, encode_operation_record(*kept), 0600};
    CFSGATE_TRY(environment_.local().perform(last));
    return {};
}

}  // namespace cfsgate::clients
