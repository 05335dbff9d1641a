// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/executor.h"

#include <algorithm>
#include <ctime>
#include <set>
#include <utility>

#include "gateway/changes/file_locks.h"
#include "store/base/contain.h"
#include "store/base/display.h"
#include "store/model/operation_text.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

std::optional<std::string> refusal_of(const store::Plan& plan, const ChangeOrder& order) {
    std::string text;
    std::set<std::string_view> names;
    for (const store::PlanRefusal& refusal : plan.refusals) {
        if (order.force || std::ranges::count(order.allow, refusal.name()) > 0) continue;
        text += refusal.text + "; ";
        names.insert(refusal.name());
    }
    if (names.empty()) return {};
    text += "nothing was changed; ";
    if (std::ranges::any_of(plan.guests, &store::GuestChange::may_be_running))
        text += "if a guest has just stopped or moved, repeat this in 10 seconds; ";
    text += order.advice + "to proceed anyway, add";
    for (const std::string_view name : names) text += " --allow " + std::string(name);
    return text + " or --force";
}

Status require_as_previewed(const store::Plan& plan, const ChangeOrder& order) {
    const auto changed = [&](const std::string& what) {
        return fail(Errno::Busy, what + " has changed since the " + order.command +
                                     " was planned; nothing was changed; run the command again");
    };
    for (const store::GuestChange& guest : plan.guests) {
        if (order.reviewed_guests && std::ranges::count(*order.reviewed_guests, guest.key()) == 0)
            return changed("guest " + std::to_string(guest.vmid));
    }
    if (order.previewed && *order.previewed != plan.digest())
        return changed("a file or the state of a guest");
    return {};
}

Result<ChangeOutcome> plan_once(const ChangeContext& context, const ChangeOrder& order,
                                const Planner& planner) {
    store::ClusterFacts facts = context.facts ? context.facts() : store::ClusterFacts();
    facts.time = std::time(nullptr);
    const auto view = CFSGATE_TRY(context.store.read());
    const store::PathListing now = CFSGATE_TRY(store::list_tree(*view));
    ChangeOutcome outcome{CFSGATE_TRY(planner(now, facts))};
    CFSGATE_TRY(require_as_previewed(outcome.plan, order));
    outcome.refusal = refusal_of(outcome.plan, order);
    if (outcome.refusal && !order.dry_run) return fail(Errno::NotPermitted, *outcome.refusal);
    return outcome;
}

/// Returns a plan that was made while all of its locks were held.
Result<ChangeOutcome> plan_under_locks(const ChangeContext& context, const ChangeOrder& order,
                                       FileLocks& locks) {
    while (true) {
        LockNames needed;
        {
            const MutexLock lock(context.past_mutex);
            const Planner planner = CFSGATE_TRY(order.source());
            do {
                ChangeOutcome outcome = CFSGATE_TRY(plan_once(context, order, planner));
                needed = locks_for(outcome.plan.steps);
                if (order.dry_run || !order.takes_locks || locks.holds(needed)) return outcome;
            } while (CFSGATE_TRY(locks.try_take(needed)));
        }
        CFSGATE_TRY(locks.take(needed, order.lock_wait));
    }
}

Status perform_steps(ChangeContext& context, const ChangeOrder& order, const store::Plan& plan,
                     TreeWriter& writer, FileLocks& locks) {
    for (const store::Step& step : plan.steps) {
        Status performed = locks.renew_if_due();
        if (performed) performed = writer.perform(step);
        if (!performed) {
            const store::OperationText text = store::describe(step.operation);
            return fail(performed.error().code,
                        order.command + " failed at '" + text.what + " " + text.path +
                            (text.detail.empty() ? "" : " " + text.detail) +
                            "': " + performed.error().detail + "; " +
                            std::to_string(context.progress.done) + " of " +
                            std::to_string(plan.steps.size()) +
                            " operations completed; run the same command again to resume");
        }
        ++context.progress.done;
    }
    return plan.steps.empty() ? Status() : writer.sync();
}

Result<ChangeOutcome> plan_and_perform(ChangeContext& context, const ChangeOrder& order,
                                       const std::stop_token& stop) {
    TreeWriter writer(context, "cfsgate " + order.command, stop);
    FileLocks locks(writer);
    ChangeOutcome outcome = CFSGATE_TRY(plan_under_locks(context, order, locks));
    if (order.dry_run) return outcome;
    if (const Status admitted = context.admit ? context.admit(outcome.plan) : Status(); !admitted)
        return fail(admitted.error().code, "nothing was changed: " + admitted.error().detail);
    if (order.task) writer.set_task(order.task(outcome.plan));
    context.progress.done = 0;
    context.progress.total = outcome.plan.steps.size();
    context.progress.ever = true;
    if (order.keeps_present && !outcome.plan.steps.empty()) {
        outcome.snapshot = CFSGATE_TRY(store::snapshot_with_free_name(
            context.store.past(), "before-restore-" + time_name(std::time(nullptr))));
    }
    CFSGATE_TRY(perform_steps(context, order, outcome.plan, writer, locks));
    return outcome;
}

}  // namespace

Result<ChangeOutcome> execute(ChangeContext& context, const ChangeOrder& order,
                              const std::stop_token& stop) {
    for (const std::string& name : order.allow) {
        if (std::ranges::count(store::PlanRefusal::kNames, name) > 0) continue;
        return fail(Errno::Invalid, "invalid value '" + name +
                                        "' for --allow: expected the name that a refusal gives");
    }
    if (order.dry_run) return plan_and_perform(context, order, stop);
    if (context.progress.running.exchange(true)) {
        return fail(Errno::Busy,
                    "another restore is in progress; cfsgate status --all shows its progress");
    }
    auto outcome =
        contain("changing files", [&] { return plan_and_perform(context, order, stop); });
    context.progress.running = false;
    return outcome;
}

}  // namespace cfsgate::gateway::daemon
