// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/run.h"

#include <algorithm>
#include <csignal>
#include <cstdio>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/reload_check.h"
#include "clients/cluster/plans/plans.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

volatile std::sig_atomic_t interrupted = 0;

/// A step is done to its end, then what was done is taken back.
void watch_signals() {
    struct sigaction action {};
    action.sa_handler = [](int) { interrupted = 1; };
    ::sigaction(SIGTERM, &action, nullptr);
    // A terminal sends these to the programs of the step too. They inherit that they are held.
    sigset_t held;
    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGHUP);
    ::sigprocmask(SIG_BLOCK, &held, nullptr);
    // The reader of the output may go, and the change has to come to an end all the same.
    std::signal(SIGPIPE, SIG_IGN);
}

bool is_interrupted() {
    sigset_t waiting;
    sigemptyset(&waiting);
    ::sigpending(&waiting);
    return interrupted != 0 || sigismember(&waiting, SIGINT) == 1 ||
           sigismember(&waiting, SIGHUP) == 1;
}

bool has_work(const Plan& plan) { return !plan.steps.empty() || !plan.afterwards.empty(); }

json steps_of(const Plan& plan) {
    json steps = json::array();
    for (const Step& step : plan.steps) steps.push_back(describe(step.action));
    for (const Action& action : plan.afterwards) steps.push_back(describe(action));
    return steps;
}

int print_problems(const Arguments& arguments, const std::vector<Problem>& problems) {
    if (arguments.json) {
        json list = json::array();
        for (const Problem& problem : problems) {
            list.push_back(
                {{"name", problem.name}, {"text", problem.text}, {"cure", problem.cure}});
        }
        print_json({{"ok", false}, {"problems", std::move(list)}});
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
    if (arguments.json) {
        print_json({{"ok", true},
                    {"changed", changes && !arguments.has(kDryRun)},
                    {"warnings", changes ? plan.warnings : std::vector<std::string>()},
                    {"steps", steps_of(plan)},
                    {"done", plan.done},
                    {"notes", changes ? plan.notes : std::vector<std::string>()}});
        return kOk;
    }
    if (arguments.has(kDryRun)) {
        for (const std::string& warning : plan.warnings) print_line("Beware: " + warning);
        for (const auto& step : steps_of(plan)) print_line(step.get<std::string>());
        std::puts("Nothing was changed.");
        return kOk;
    }
    print_line((changes ? "Done: " : "Nothing to do: ") + plan.done + ".");
    if (changes) {
        for (const std::string& note : plan.notes) print_line("Note: " + note);
    }
    return kOk;
}

/// corosync does not start with an older corosync.conf than the others have.
void note_absent(const Host& host, Plan& plan) {
    const auto changes = [](const Step& step) {
        return std::holds_alternative<ChangeConfiguration>(step.action);
    };
    const auto last = std::find_if(plan.steps.rbegin(), plan.steps.rend(), changes);
    if (last == plan.steps.rend()) return;
    const auto next = parse_corosync_conf(std::get<ChangeConfiguration>(last->action).text);
    if (!next) return;
    const auto stay = members_of(*next);
    for (const ListedNode& member : members_of(host)) {
        const bool is_there = is_online(host, member.name);
        if (is_there || find_member(stay, member.name) == nullptr) continue;
        plan.notes.push_back(
            member.name +
            " is not there; when it runs again, do this on it: cfsgate cluster join " + host.name);
    }
}

class Runner {
public:
    Runner(const Arguments& arguments, const Plan& plan, Machine& machine)
        : plan_(plan), machine_(machine), quiet_(arguments.json) {}

    Status run() {
        const Status done = perform_steps();
        std::string left;
        for (const Action& action : plan_.afterwards) {
            say("at the end: " + describe(action));
            const Status ended = machine_.perform(action);
            if (!ended) left += "; still to do: " + describe(action) + ": " + ended.error().detail;
        }
        if (left.empty()) return done;
        return done ? fail(Errno::InputOutput, "all steps are done" + left)
                    : fail(done.error().code, done.error().detail + left);
    }

private:
    Status perform_steps() {
        for (const std::string& warning : plan_.warnings) say("Beware: " + warning);
        for (std::size_t i = 0; i < plan_.steps.size(); ++i) {
            const Step& step = plan_.steps[i];
            say("[" + std::to_string(i + 1) + "/" + std::to_string(plan_.steps.size()) + "] " +
                describe(step.action));
            Status done = machine_.perform(step.action);
            if (done && is_interrupted() && i + 1 < plan_.steps.size()) {
                done = fail(Errno::Interrupted, "interrupted");
            }
            if (done) continue;
            const std::string why = describe(step.action) + ": " + done.error().detail;
            return fail(done.error().code, why + "; " + take_back(i));
        }
        return {};
    }
    void say(const std::string& line) const {
        if (quiet_) return;
        print_line(line);
        std::fflush(stdout);
    }

    /// From the step that failed back to the last one that stays. Returns how things are then.
    std::string take_back(std::size_t failed) {
        std::string failures;
        std::size_t left = failed + 1;
        for (; left > 0 && !plan_.steps[left - 1].stays; --left) {
            for (const Action& action : plan_.steps[left - 1].undo) {
                say("taking back: " + describe(action));
                const Status done = machine_.perform(action);
                if (done) continue;
                failures += "; " + describe(action) + ": " + done.error().detail;
                break;  // what follows needs it
            }
        }
        if (!failures.empty()) return "not everything could be taken back" + failures;
        if (left == 0) return "things are as they were before";
        return "the steps before stay; run it again to go on";
    }

    const Plan& plan_;
    Machine& machine_;
    bool quiet_;
};

}  // namespace

int run_plan(const Arguments& arguments, const Plan& plan, Machine& machine) {
    const auto problems = remaining(plan.problems, allowed_problems(arguments));
    if (!problems.empty()) return print_problems(arguments, problems);
    if (!arguments.has(kDryRun) && has_work(plan)) {
        watch_signals();
        const Status done = Runner(arguments, plan, machine).run();
        if (!done) return refuse(arguments, done.error().detail, kFailed);
    }
    return print_done(arguments, plan);
}

int run_change(const Arguments& arguments, const std::function<Plan(const Host&)>& plan) {
    Machine machine(arguments);
    const Host host = machine.look();
    const auto checked = [&](const Host& at) {
        Plan made = with_agents_at_rest(at, plan(at), arguments.has(kRestHa));
        for (auto& problems :
             {problems_of_votes_after(at, made), problems_of_reload(try_reload(at, made), at.name),
              problems_of_ssh(at, made)})
            made.problems.insert(made.problems.end(), problems.begin(), problems.end());
        return made;
    };
    // Without quorum there is no lock either, and the plan says why nothing can be done.
    if (arguments.has(kDryRun) || !problems_of_change(host).empty()) {
        return run_plan(arguments, checked(host), machine);
    }
    const auto lock = ClusterLock::take(arguments.control, arguments.mount, kConfigurationLock);
    if (!lock) return refuse(arguments, lock.error().detail, kFailed);
    // The previous holder of the lock may have changed the node list.
    machine.use(load_member_ssh(arguments));
    const Host now = machine.look();
    Plan made = checked(now);
    note_absent(now, made);
    return run_plan(arguments, made, machine);
}

int refuse(const Arguments& arguments, const std::string& why, ExitCode code) {
    if (arguments.json) {
        print_json({{"ok", false}, {"error", why}});
        return code;
    }
    return report({code, why});
}

}  // namespace cfsgate::clients
