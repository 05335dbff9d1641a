// SPDX-License-Identifier: Apache-2.0
// Turns the results of the change-set engine into responses.
#pragma once

#include "gateway/api/responses.h"
#include "gateway/changes/executor.h"

namespace cfsgate::gateway::daemon {

void describe_changes(const ChangeOutcome& outcome, bool dry_run, responses::Changes& response);

/// A dry run's choices, as a request for the real run repeats them.
template <class Request>
void insist_on_preview(const Request& request, ChangeOrder& order) {
    order.dry_run = request.dry_run;
    order.force = request.force;
    order.allow = request.allow;
    order.previewed = request.plan;
    if (request.reviewed) order.reviewed_guests = request.guests;
}

}  // namespace cfsgate::gateway::daemon
