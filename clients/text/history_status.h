// SPDX-License-Identifier: Apache-2.0
// What `status` says about history and a pending trial.
#pragma once

#include <string>
#include <vector>

#include "clients/text/cluster_problems.h"
#include "gateway/control/responses.h"

namespace cfsgate::clients {

/// "since 2026-01-31 13:45:00, limit 30 days". Requires `history.oldest`.
std::string history_fact(const responses::History& history);
std::vector<Trouble> history_troubles(const responses::Status& status);

}  // namespace cfsgate::clients
