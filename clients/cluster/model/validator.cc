// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/validator.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/model/effects.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/quorum.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

std::vector<std::string> disconnected_members(const ClusterState& state) {
    std::vector<std::string> names;
    for (const ListedNode& member : state.members()) {
        if (!state.is_connected(member.name) && member.name != state.local.name)
            names.push_back(member.name);
    }
    return names;
}

std::string offline_cure(const std::vector<std::string>& offline) {
    return "start " + joined(offline) +
           ", or remove all permanently lost nodes in one command on a member: cfsgate cluster "
           "remove " +
           joined(offline, " ");
}

Problem quorum_problem(const ClusterState& start, const ClusterState& failed,
                       const std::string& when) {
    const VoteCount count = count_votes(failed);
    const std::vector<std::string> offline = disconnected_members(start);
    return {"",
            "the cluster would lose quorum, with " + std::to_string(count.present) + " of " +
                std::to_string(count.expected) + " votes, " + when,
            offline.empty() ? "check the votes with 'cfsgate status'" : offline_cure(offline)};
}

/// A member that is off keeps the QDevice in its own corosync.conf. Once the others have left the
/// QNetd server, lms gives that member a quorum of its own.
std::optional<Problem> lms_problem(const ClusterState& start, const ClusterState& after) {
    if (!has_lms_qdevice(start.configuration.value_or("")) || !after.configuration ||
        has_qdevice(*after.configuration)) {
        return {};
    }
    const std::vector<std::string> offline = disconnected_members(start);
    if (offline.empty()) return {};
    return Problem{"",
                   "this needs a configuration without the QDevice, whose votes could then give " +
                       joined(offline) + " a separate quorum",
                   offline_cure(offline)};
}

/// Follows the plan and each of its rollbacks through the model.
class PlanWalk {
public:
    PlanWalk(const ClusterState& start, const Plan& plan)
        : start_(start),
          plan_(plan),
          needs_quorum_(start.quorate && !plan.exceptions.loses_quorum),
          is_forced_(has_forced_quorum(start)) {}

    std::vector<Problem> problems() {
        std::vector<ClusterState> states{start_};
        for (const Step& step : plan_.steps) {
            states.push_back(advance(states.back(), step.action, Direction::Forward));
        }
        for (std::size_t failed = 0; failed < plan_.steps.size(); ++failed) {
            if (plan_.steps[failed].stays) continue;
            // A step that fails may or may not have taken effect.
            roll_back(states[failed], failed);
            roll_back(states[failed + 1], failed);
        }
        std::vector<Problem> found;
        // Without the QDevice's vote, a loss of quorum is only a consequence.
        if (qdevice_ || quorum_) found.push_back(qdevice_ ? *qdevice_ : *quorum_);
        if (lms_ && found.empty()) found.push_back(*lms_);
        if (!fenced_.empty()) {
            found.push_back(
                {"ha",
                 "the HA watchdog is armed on " + joined({fenced_.begin(), fenced_.end()}) +
                     ", and fences a node that is without quorum or /etc/pve for a minute",
                 "stop the HA services during the change: --stop-ha"});
        }
        return found;
    }

private:
    enum class Direction : std::uint8_t { Forward, Back };

    void roll_back(ClusterState state, std::size_t failed) {
        for (std::size_t left = failed + 1; left > 0 && !plan_.steps[left - 1].stays; --left) {
            for (const Action& undo : plan_.steps[left - 1].undo) {
                state = advance(state, undo, Direction::Back);
            }
        }
    }

    ClusterState advance(const ClusterState& before, const Action& action, Direction direction) {
        for (const std::string& name : nodes_at_risk(before, action)) {
            const std::optional<HaState>& ha = before.node(name).ha;
            if (ha && ha->is_armed()) fenced_.insert(name);
        }
        if (const auto* const restart = action.as<RestartService>()) {
            check_quorum(apply(before, {action.target, StopService{restart->service}}), action,
                         direction);
        }
        ClusterState after = apply(before, action);
        check_quorum(after, action, direction);
        if (!lms_ && after.configuration != before.configuration) lms_ = lms_problem(start_, after);
        if (!qdevice_ && after.configuration != before.configuration) {
            // A rollback may return to votes that already broke the rule.
            const ClusterState& accepted = direction == Direction::Back ? start_ : before;
            const auto broken = problems_of_qdevice_votes(accepted.configuration.value_or(""),
                                                          after.configuration.value_or(""));
            if (!broken.empty()) qdevice_ = broken.front();
        }
        return after;
    }

    void check_quorum(const ClusterState& state, const Action& action, Direction direction) {
        const bool is_rollback = direction == Direction::Back;
        if (state.quorate || !needs_quorum_ || quorum_) return;
        std::string when =
            (is_rollback ? "if a rollback has to " : "at the step: ") + describe(action);
        if (start_.qdevice_votes && !has_qdevice(state.configuration.value_or("")))
            when += " (this needs a configuration without the QDevice)";
        if (is_forced_) when += " (this ends forced quorum)";
        quorum_ = quorum_problem(start_, state, when);
    }

    const ClusterState& start_;
    const Plan& plan_;
    bool needs_quorum_;
    bool is_forced_;
    std::optional<Problem> quorum_;
    std::optional<Problem> qdevice_;
    std::optional<Problem> lms_;
    std::set<std::string> fenced_;
};

void add_host(std::vector<Target>& hosts, const Target& host) {
    const auto is_same = [&](const Target& known) { return known.name == host.name; };
    if (host.kind == Target::Kind::Ssh && std::ranges::none_of(hosts, is_same)) {
        hosts.push_back(host);
    }
}

std::vector<Target> action_targets(const Plan& plan) {
    std::vector<Target> hosts;
    for_each_action(plan, [&](const Action& action) { add_host(hosts, action.target); });
    return hosts;
}

/// A change of links can partition the cluster. Its rollback then depends on SSH.
std::vector<Target> rollback_targets(const Plan& plan) {
    std::vector<Target> hosts;
    const auto awaits_links = [](const Step& step) { return step.action.is<AwaitLinks>(); };
    if (std::ranges::none_of(plan.steps, awaits_links)) return hosts;
    for_each_action(plan, [&](const Action& action) {
        if (const auto* const restore = action.as<RestoreConfiguration>()) {
            for (const Target& other : restore->others) add_host(hosts, other);
        }
    });
    return hosts;
}

std::vector<Problem> problems_of_reachability(const ClusterState& state, const Plan& plan) {
    std::vector<Target> hosts = action_targets(plan);
    const std::size_t with_actions = hosts.size();
    for (const Target& host : rollback_targets(plan)) add_host(hosts, host);
    const std::vector<ListedNode> members = state.members();
    std::vector<Problem> problems;
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        const std::string& name = hosts[i].name;
        if (state.node(name).ssh != Health::Down) continue;
        Problem problem{"ssh", "cannot reach " + name + " over SSH: " + state.node(name).ssh_error,
                        ssh_remedy(name, state.node(name).ssh_error)};
        std::erase(problem.cure, '`');
        if (i >= with_actions) problem.text += " (needed for a rollback if the cluster partitions)";
        if (find_member(members, name) != nullptr) {
            problem.cure += "; on Proxmox VE, run 'pvecm updatecerts' here and on " + name;
        }
        if (!plan.without_ssh.empty()) problem.cure += "; or " + plan.without_ssh;
        problems.push_back(std::move(problem));
    }
    return problems;
}

/// A reload reports errors only for the node on which it was requested.
std::vector<Problem> problems_of_reload(const ClusterState& state) {
    std::vector<Problem> problems;
    const std::string& own_key = state.self().test.key_fingerprint;
    for (const auto& [name, node] : state.nodes) {
        const std::string& key = node.test.key_fingerprint;
        if (!node.test.rejection.empty()) {
            problems.push_back({"refused",
                                "corosync on " + name +
                                    " would reject the new corosync.conf: " + node.test.rejection,
                                "fix the cause on " + name + " and repeat this command"});
        } else if (!own_key.empty() && !key.empty() && key != own_key) {
            problems.push_back({"key",
                                "the authkey files on " + name + " and " + state.local.name +
                                    " differ, so a reload would partition the cluster",
                                "distribute a new key: cfsgate cluster rekey"});
        }
    }
    return problems;
}

}  // namespace

std::vector<Problem> validate(const ClusterState& state, const Plan& plan) {
    std::vector<Problem> problems = PlanWalk(state, plan).problems();
    append(problems, problems_of_reload(state));
    append(problems, problems_of_reachability(state, plan));
    return problems;
}

std::vector<Target> hosts_to_inspect(const ClusterState& state, const Plan& plan) {
    std::vector<Target> hosts = action_targets(plan);
    if (final_configuration(plan) != nullptr) {
        for (const Target& other : state.others_online()) add_host(hosts, other);
    }
    return hosts;
}

}  // namespace cfsgate::clients
