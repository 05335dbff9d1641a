// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/restorer.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "gateway/control/purge_worker.h"
#include "gateway/control/restore/file_locks.h"
#include "gateway/file_system/by_path.h"
#include "replication/values/values.h"
#include "store/base/contain.h"
#include "store/history/safe_restore.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// By pvestatd's last report, whose first field is the uptime.
std::optional<bool> is_reported_running(const replication::Values& values, std::uint32_t vmid) {
    std::optional<bool> running;
    for (const char* format : {"pve-vm-9.0/", "pve2.3-vm/", "pve2-vm/"}) {
        const std::string report = values.metric(format + std::to_string(vmid));
        if (!report.empty())
            running = running.value_or(false) || (report[0] >= '1' && report[0] <= '9');
    }
    return running;
}

Result<RestoreOutcome> plan_order(const ControlContext& context, const RestoreOrder& order,
                                  const TreeThen& then) {
    const TreeThen now = CFSGATE_TRY(present_tree(context));
    store::RestoreRules rules{context.store.past().ignored(), order.credentials};
    if (then.omitted) {
        const auto& patterns = then.omitted->patterns;
        rules.omitted.patterns.insert(rules.omitted.patterns.end(), patterns.begin(),
                                      patterns.end());
    }
    RestoreOutcome outcome{describe_position(then), {}, {}};
    if (order.planner) outcome.plan = CFSGATE_TRY(order.planner(now, then));
    auto& operations = outcome.plan.operations;
    for (const std::string& path : order.paths) {
        CFSGATE_TRY(then.require_kept(path));
        store::RestorePlan plan = CFSGATE_TRY(store::plan_safe_restore(
            *now.view, *then.view,
            {.path = path,
             .is_purged = [&](const Inode& inode) { return then.is_purged(inode); },
             .move_guests = order.move_guests,
             .removes_absent = order.removes_absent},
            rules));
        std::move(plan.operations.begin(), plan.operations.end(), std::back_inserter(operations));
        std::move(plan.left.begin(), plan.left.end(), std::back_inserter(outcome.plan.left));
    }
    if (!order.restores_times) {
        std::erase_if(operations,
                      [](const auto& one) { return std::holds_alternative<SetMtime>(one); });
    }
    outcome.guests = CFSGATE_TRY(guest_changes(*now.view, operations, [&](std::uint32_t vmid) {
        return is_reported_running(context.values, vmid);
    }));
    for (const GuestChange& guest : outcome.guests) {
        const auto& reviewed = order.reviewed_guests;
        if (!reviewed ||
            std::find(reviewed->begin(), reviewed->end(), guest.key()) != reviewed->end())
            continue;
        return fail(Errno::Busy, "guest " + std::to_string(guest.vmid) +
                                     " has changed since the restore was planned; nothing was "
                                     "changed; run the command again");
    }
    if (const std::string why = override_needed(outcome.guests);
        !why.empty() && !order.force && !order.dry_run) {
        return fail(Errno::NotPermitted, why);
    }
    return outcome;
}

/// Returns a plan that was made while all of its locks were held.
Result<RestoreOutcome> plan_under_locks(ControlContext& context, const RestoreOrder& order,
                                        FileLocks& locks) {
    while (true) {
        LockNames needed;
        {
            const MutexLock lock(context.purges.past_mutex());
            const TreeThen then = CFSGATE_TRY(order.source());
            do {
                RestoreOutcome outcome = CFSGATE_TRY(plan_order(context, order, then));
                needed = locks_for(outcome.plan.operations);
                if (order.dry_run || locks.holds(needed)) return outcome;
            } while (CFSGATE_TRY(locks.try_take(needed)));
        }
        CFSGATE_TRY(locks.take(needed, order.lock_wait));
    }
}

/// Others may change the tree meanwhile, so a result that already holds is no error.
Status perform_restore_step(TreeAccess& tree, const Operation& operation,
                            const std::stop_token& stop) {
    const auto unless = [](Errno code, Status status) -> Status {
        if (!status && status.error().code == code) return {};
        return status;
    };
    if (const auto* op = std::get_if<CreateFile>(&operation)) return tree.create(op->path, stop);
    if (const auto* op = std::get_if<WriteFile>(&operation)) {
        return tree.put(op->path, op->data, stop);
    }
    if (const auto* op = std::get_if<MakeDirectory>(&operation)) {
        return unless(Errno::Exists, tree.make_directory(op->path, stop));
    }
    if (const auto* op = std::get_if<Delete>(&operation)) {
        return unless(Errno::NotFound, tree.remove(op->path, stop));
    }
    if (const auto* op = std::get_if<Rename>(&operation)) {
        return tree.rename(op->path, op->target, stop);
    }
    if (const auto* op = std::get_if<SetMtime>(&operation)) {
        return tree.set_time(op->path, op->mtime, stop);
    }
    return fail(Errno::NotSupported, "unsupported operation in the restore plan");
}

Status perform_restore(ControlContext& context, const std::vector<Operation>& operations,
                       FileLocks& locks, const std::stop_token& stop) {
    for (const Operation& operation : operations) {
        Status performed = locks.renew_if_due();
        if (performed) performed = perform_restore_step(context.tree, operation, stop);
        if (!performed) {
            const store::OperationText text = store::describe(operation);
            return fail(performed.error().code,
                        "restore failed at '" + text.what + " " + text.path +
                            (text.detail.empty() ? "" : " " + text.detail) + "': " +
                            performed.error().detail + "; " + std::to_string(context.restore.done) +
                            " of " + std::to_string(operations.size()) +
                            " operations completed; run the same command again to resume");
        }
        ++context.restore.done;
    }
    return {};
}

/// Admits one restore at a time, from its first plan to its end.
class RunningRestore {
public:
    explicit RunningRestore(std::atomic<bool>& flag)
        : flag_(flag), is_alone_(!flag.exchange(true)) {}
    ~RunningRestore() {
        if (is_alone_) flag_ = false;
    }
    RunningRestore(const RunningRestore&) = delete;
    RunningRestore& operator=(const RunningRestore&) = delete;
    bool is_alone() const { return is_alone_; }

private:
    std::atomic<bool>& flag_;
    const bool is_alone_;
};

}  // namespace

nlohmann::json describe_guest_changes(const std::vector<GuestChange>& guests) {
    auto list = nlohmann::json::array();
    for (const GuestChange& guest : guests) {
        list.push_back({{"vmid", guest.vmid},
                        {"node", guest.node},
                        {"change", std::string(to_string(guest.kind))},
                        {"in_use", guest.in_use},
                        {"lock", guest.lock},
                        {"key", guest.key()}});
    }
    return list;
}

Result<RestoreOutcome> restore_paths(ControlContext& context, const RestoreOrder& order,
                                     const std::stop_token& stop) {
    std::optional<RunningRestore> running;
    if (!order.dry_run && !running.emplace(context.restore.running).is_alone()) {
        return fail(Errno::Busy,
                    "another restore is in progress; cfsgate status --all shows its progress");
    }
    FileLocks locks(context.tree, stop);
    RestoreOutcome outcome = CFSGATE_TRY(plan_under_locks(context, order, locks));
    if (order.dry_run) return outcome;
    const std::vector<Operation>& operations = outcome.plan.operations;
    if (context.check_shadow_plan) {
        if (const Status checked = context.check_shadow_plan(operations); !checked) {
            return fail(checked.error().code, "nothing was changed: " + checked.error().detail);
        }
    }
    context.restore.done = 0;
    context.restore.total = operations.size();
    context.restore.ever = true;
    CFSGATE_TRY(contain("restoring", [&]() -> Status {
        if (order.keeps_present && !operations.empty()) {
            outcome.snapshot = CFSGATE_TRY(store::snapshot_with_free_name(
                context.store.past(), "before-restore-" + time_suffix()));
        }
        return perform_restore(context, operations, locks, stop);
    }));
    return outcome;
}

}  // namespace cfsgate::gateway::daemon
