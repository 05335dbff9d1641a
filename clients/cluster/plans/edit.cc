// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/edit.h"

#include <cstdint>
#include <set>

#include "clients/cluster/formats/reload_rules.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {

Plan plan_edit(const ClusterState& state, const std::string& text) {
    Plan plan;
    plan.done = "all members have loaded this corosync.conf";
    plan.problems = problems_of_change(state);
    if (!plan.problems.empty()) return plan;
    const std::uint64_t version = config_version_of(*state.configuration).value_or(0);
    const auto next = with_config_version(text, version + 1);
    // The tree's text differs from a file in its version alone after a call that was killed.
    if (next && *next == with_config_version(*state.configuration, version + 1).value_or("")) {
        plan.steps = steps_to_finish_change(state);
        return plan;
    }
    for (const std::string& reason : impossible_changes(*state.configuration, text)) {
        plan.problems.push_back({"", reason, "correct the file"});
    }
    if (!next) {
        plan.problems.push_back({"", next.error().detail, "correct the file"});
        return plan;
    }

    ClusterState after = state;
    after.configuration = *next;
    const std::set<unsigned> links = links_in(after.members());
    std::set<unsigned> kept = links_in(state.members());
    std::erase_if(kept, [&](unsigned link) { return !links.contains(link); });
    // The links need not be there if the text of now is at fault.
    const auto wait_before = await_links(state, kept);
    if (wait_before && state.config_applied) plan.steps.push_back(*wait_before);
    plan.steps.push_back(change_configuration(state, *next));
    if (const auto wait = await_links(after, links)) plan.steps.push_back(*wait);
    return plan;
}

}  // namespace cfsgate::clients
