// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/change_reports.h"

#include <utility>

#include "gateway/changes/file_locks.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {

void describe_changes(const ChangeOutcome& outcome, bool dry_run, responses::Changes& response) {
    const store::Plan& plan = outcome.plan;
    response.dry_run = dry_run;
    response.plan = plan.digest();
    response.effects = plan.effects;
    response.refusal = outcome.refusal;
    for (const store::GuestChange& guest : plan.guests) {
        response.guests.push_back(
            {guest.vmid, guest.node, std::string(to_string(guest.kind)), guest.in_use, guest.lock,
             guest.key(), guest.settings,
             guest.new_node.empty() ? std::nullopt : std::optional(guest.new_node)});
    }
    for (const std::string& path : changed_files(plan.steps)) {
        std::string file = lock_of(path).local;
        if (file.empty() || parse_guest_path(path)) continue;
        response.host_locks.push_back(
            {std::string(path_components(path)[1]), std::move(file), path});
    }
}

}  // namespace cfsgate::gateway::daemon
