// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/executor.h"

#include <cstddef>
#include <string>
#include <utility>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/model/validator.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

/// Asks this node, and each online member that stays. Nodes that cannot be asked are left out.
void test_on_members(Environment& environment, const std::string& text, ClusterState& state) {
    const std::vector<ListedNode> staying = members_in(text);
    std::vector<std::pair<Target, NodeState*>> asked{{Target(), &state.nodes[state.local.name]}};
    for (const Target& other : state.others_online()) {
        NodeState& node = state.nodes[other.name];
        if (node.ssh == Health::Up && find_member(staying, other.name) != nullptr) {
            asked.emplace_back(other, &node);
        }
    }
    environment.run_parallel(asked.size(), [&](std::size_t i) {
        const auto test = i == 0 ? environment.local().test_configuration(text)
                                 : environment.remote(asked[i].first)->test_configuration(text);
        if (test) asked[i].second->test = *test;
    });
}

class Execution {
public:
    Execution(Environment& environment, const Plan& plan, JoinEndpoint* endpoint, OperationLog* log)
        : environment_(environment), plan_(plan), runner_(environment, endpoint), log_(log) {}

    Status run(const std::function<Status(const Action&)>& guard) {
        for (const std::string& warning : plan_.warnings)
            environment_.report("Warning: " + warning);
        const Status done = perform_steps(guard);
        std::vector<std::string> failures;
        for (const Action& action : plan_.afterwards) {
            perform_reported("finally: ", action, failures);
        }
        // With the unchanged log, a repeated command tries the final actions again.
        const bool keeps_log = log_ == nullptr || !failures.empty();
        const Status ended = keeps_log ? Status() : log_->finish(done.has_value(), is_half_done_);
        if (!ended) failures.push_back("close the operation log (" + ended.error().detail + ")");
        if (failures.empty()) return done;
        const std::string left = " These final steps failed: " + joined(failures, "; ");
        return done ? fail(Errno::InputOutput, "the change is complete." + left)
                    : fail(done.error().code, done.error().detail + left);
    }

private:
    Status perform_steps(const std::function<Status(const Action&)>& guard) {
        const std::size_t count = plan_.steps.size();
        for (std::size_t i = 0; i < count; ++i) {
            const std::string text = describe(plan_.steps[i].action);
            const std::string number = std::to_string(i + 1);
            Status done = log_ == nullptr ? Status() : log_->record(plan_, i);
            environment_.report("[" + number + "/" + std::to_string(count) + "] " + text);
            if (done && guard) done = guard(plan_.steps[i].action);
            if (done) done = runner_.perform(plan_.steps[i].action);
            const std::string step = "step " + number + " (" + text + ")";
            if (!done && plan_.steps[i].is_optional && done.error().code != Errno::Interrupted) {
                environment_.report("Warning: optional " + step +
                                    " failed: " + done.error().detail + ". " + roll_back(i));
                while (i + 1 < count && plan_.steps[i + 1].is_optional) ++i;
                continue;
            }
            is_half_done_ = i > 0 || done;
            if (!done) {
                return fail(done.error().code,
                            step + " failed: " + done.error().detail + ". " + roll_back(i));
            }
            if (i + 1 < count && environment_.is_interrupted()) {
                return fail(Errno::Interrupted, "interrupted after " + step + ". " + roll_back(i));
            }
        }
        return {};
    }

    bool perform_reported(const std::string& prefix, const Action& action,
                          std::vector<std::string>& failures) {
        environment_.report(prefix + describe(action));
        // The signal that caused a rollback must not end the rollback's waits.
        environment_.allow_interruption(false);
        const Status done = runner_.perform(action);
        environment_.allow_interruption(true);
        if (!done) failures.push_back(describe(action) + " (" + done.error().detail + ")");
        return done.has_value();
    }

    /// After a failed action, only the QDevice is still started: stopping it could cost quorum.
    void undo(const Step& step, std::vector<std::string>& failures) {
        bool is_intact = true;
        for (const Action& action : step.undo) {
            const auto* const await = action.as<AwaitDevice>();
            if (is_intact) {
                is_intact = perform_reported("rolling back: ", action, failures);
            } else if (await != nullptr && !await->revival.empty()) {
                const AwaitDevice started{await->voters, {StartService{Service::QDevice}}};
                perform_reported("rolling back: ", started, failures);
            }
        }
    }

    /// Returns a sentence that describes the resulting state.
    std::string roll_back(std::size_t failed) {
        std::vector<std::string> failures;
        std::size_t left = failed + 1;
        const auto is_undone = [&](const Step& step) {
            return !step.stays && step.is_optional == plan_.steps[failed].is_optional;
        };
        for (; left > 0 && is_undone(plan_.steps[left - 1]); --left) {
            undo(plan_.steps[left - 1], failures);
        }
        is_half_done_ = (is_half_done_ && left > 0) || !failures.empty();
        if (!failures.empty()) {
            return "The rollback is incomplete. These actions failed: " + joined(failures, "; ") +
                   ".";
        }
        if (left == 0 && log_ != nullptr && log_->follows_killed_command()) {
            return "This command's changes were rolled back. Those of the interrupted command "
                   "remain in effect; repeat it to continue.";
        }
        if (left == 0) return "All changes were rolled back.";
        return "The earlier steps remain in effect; repeat the command to continue.";
    }

    Environment& environment_;
    const Plan& plan_;
    ActionRunner runner_;
    OperationLog* log_;
    bool is_half_done_ = false;  ///< a completed step is in effect
};

}  // namespace

std::vector<Problem> preflight(Environment& environment, ClusterState state, const Plan& plan) {
    inspect_hosts(environment, hosts_to_inspect(state, plan), state);
    if (const std::string* const text = final_configuration(plan)) {
        test_on_members(environment, *text, state);
    }
    return validate(state, plan);
}

Status execute(Environment& environment, const Plan& plan, JoinEndpoint* endpoint,
               OperationLog* log, const std::function<Status(const Action&)>& guard) {
    environment.defer_signals();
    return Execution(environment, plan, endpoint, log).run(guard);
}

}  // namespace cfsgate::clients
