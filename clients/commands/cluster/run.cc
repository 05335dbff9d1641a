// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/run.h"

#include <cstdio>
#include <utility>
#include <vector>

#include "clients/cluster/executor/executor.h"
#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/executor/system_environment.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/link_changes.h"
#include "clients/cluster/plans/steps.h"
#include "clients/commands/cluster/options.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

bool has_work(const Plan& plan) { return !plan.steps.empty() || !plan.afterwards.empty(); }

json steps_of(const Plan& plan) {
    json steps = json::array();
    for (const Step& step : plan.steps) steps.push_back(describe(step.action));
    for (const Action& action : plan.afterwards) steps.push_back(describe(action));
    return steps;
}

int print_problems(const Arguments& arguments, const std::vector<Problem>& problems) {
    if (arguments.json) {
        print_json({{"ok", false}, {"problems", responses::encode(problems)}});
        return kFailed;
    }
    for (const Problem& problem : problems) {
        std::fprintf(stderr, "problem: %s\n    %s\n", printable(problem.text).c_str(),
                     printable(problem.cure).c_str());
        if (!problem.name.empty()) {
            std::fprintf(stderr, "    to override this check: --allow %s\n",
                         allow_name(problem.name).c_str());
        }
    }
    std::fputs("Nothing was changed.\n", stderr);
    return kFailed;
}

int print_done(const Arguments& arguments, const Plan& plan) {
    const bool changes = has_work(plan);
    if (!arguments.json) {
        std::fflush(stdout);
        for (const std::string& defect : plan.unresolved) {
            std::fprintf(stderr, "Warning: %s\n", printable(defect).c_str());
        }
    }
    if (!plan.shortfall.empty()) return refuse(arguments, plan.shortfall, kFailed);
    if (arguments.json) {
        std::vector<std::string> warnings = changes ? plan.warnings : std::vector<std::string>();
        append(warnings, plan.unresolved);
        print_json({{"ok", true},
                    {"changed", changes && !arguments.has(kDryRun)},
                    {"warnings", warnings},
                    {"steps", steps_of(plan)},
                    {"done", plan.done},
                    {"notes", changes ? plan.notes : std::vector<std::string>()}});
        return kOk;
    }
    if (arguments.has(kDryRun)) {
        for (const std::string& warning : plan.warnings) print_line("Warning: " + warning);
        for (const auto& step : steps_of(plan)) print_line(step.get<std::string>());
    }
    const char* const verdict = arguments.has(kDryRun) ? "Result: " : "Done: ";
    print_line((changes ? verdict : "Nothing to do: ") + plan.done + ".");
    if (changes) {
        for (const std::string& note : plan.notes) print_line("Note: " + note);
    }
    if (arguments.has(kDryRun)) std::puts("Nothing was changed.");
    return kOk;
}

int run_logged(const Arguments& arguments, Environment& environment, const ClusterState& state,
               Plan plan, JoinEndpoint* endpoint, OperationLog* log, const ResultCheck& check = {},
               const StepGuard& guard = {}) {
    if (arguments.has(kRestHa)) plan = with_ha_stopped(state, std::move(plan));
    if (log != nullptr) log->take_over_final_actions(state, plan);
    append(plan.problems, preflight(environment, state, plan));
    const auto problems = remaining(plan.problems, allowed_problems(arguments));
    if (!problems.empty()) return print_problems(arguments, problems);
    if (!arguments.has(kDryRun) && (has_work(plan) || log != nullptr)) {
        const Status done = execute(environment, plan, endpoint, log, guard);
        if (!done) return refuse(arguments, done.error().detail, kFailed);
    }
    if (check) append(plan.unresolved, check(arguments.has(kDryRun) ? plan : Plan()));
    return print_done(arguments, plan);
}

}  // namespace

int run_plan(const Arguments& arguments, Environment& environment, const ClusterState& state,
             Plan plan) {
    return run_logged(arguments, environment, state, std::move(plan), nullptr, nullptr);
}

int run_host_change(const Arguments& arguments, Environment& environment, const ClusterState& state,
                    Plan plan, JoinEndpoint* endpoint, const StepGuard& guard) {
    if (arguments.has(kDryRun))
        return run_logged(arguments, environment, state, std::move(plan), endpoint, nullptr);
    OperationLog log(environment, arguments.state, LogScope::Host, arguments.command);
    if (const Status recovered = log.recover(); !recovered)
        return refuse(arguments, recovered.error().detail, kFailed);
    return run_logged(arguments, environment, state, std::move(plan), endpoint, &log, {}, guard);
}

int run_change(const Arguments& arguments, Environment& environment, const Planner& planner,
               const ResultCheck& check) {
    ClusterState state = inspect_cluster(environment);
    std::unique_ptr<HeldLock> lock;
    OperationLog log(environment, arguments.state, LogScope::Cluster, arguments.command);
    // Without quorum there is no lock, and the plan says why nothing can be changed.
    if (!arguments.has(kDryRun) && problems_of_change(state).empty()) {
        auto taken = environment.lock_cluster(kConfigurationLock);
        if (!taken) return refuse(arguments, taken.error().detail, kFailed);
        lock = std::move(*taken);
        if (const Status recovered = log.recover(); !recovered)
            return refuse(arguments, recovered.error().detail, kFailed);
        // The previous holder of the lock may have changed the node list.
        state = inspect_cluster(environment);
        environment.reload_host_keys(state.local.file.value_or(""));
    }
    // A suspended QDevice is restored only if every member can run it.
    if (!state.saved_qdevice.value_or("").empty())
        inspect_hosts(environment, state.others_online(), state);
    state.kept_configuration = log.kept_configuration();
    Plan plan = planner(state);
    note_lost_links(state, plan);
    note_offline_members(state, plan);
    return run_logged(arguments, environment, state, std::move(plan), nullptr,
                      lock ? &log : nullptr, check);
}

int run_in(Environment& environment, ClusterCommand command, const Arguments& arguments) {
    const Result<int> code = command(arguments, environment);
    return code ? *code : refuse(arguments, code.error().detail, kFailed);
}

int run_on_this_host(ClusterCommand command, const Arguments& arguments) {
    return run_in(*make_system_environment(arguments), command, arguments);
}

int refuse(const Arguments& arguments, const std::string& why, ExitCode code) {
    if (arguments.json) {
        print_json({{"ok", false}, {"error", why}});
        return code;
    }
    return report({code, why});
}

}  // namespace cfsgate::clients
