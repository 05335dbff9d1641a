// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/reference_checks.h"

#include <algorithm>

#include "clients/cluster/plans/checks.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {

Plan failure_to_read(const ClusterState& state, const Error& error) {
    return refusal("cannot read the configuration: " + error.detail,
                   state.has_daemon() ? "see 'cfsgate status'" : way_to_start(state));
}

Problem problem_of_unclear_file(const std::string& error) {
    return {"references", error,
            "correct the file in /etc/pve; if you override this check, it is left unchanged"};
}

std::vector<Problem> problems_of_sdn_lock(const pve::Files& files, const std::vector<Step>& steps) {
    const bool edits_sdn = std::ranges::any_of(steps, [](const Step& step) {
        const auto* const edit = step.action.as<EditReferences>();
        return edit != nullptr && lock_of(edit->path).cluster == lock_of("sdn/zones.cfg").cluster;
    });
    if (!edits_sdn || !files.contains(pve::kSdnTokenFile)) return {};
    return {{"sdn-lock", "an API client has locked the SDN configuration",
             "wait until it has finished, or run 'pvesh delete /cluster/sdn/lock --force 1'"}};
}

}  // namespace cfsgate::clients
