// SPDX-License-Identifier: Apache-2.0
// What `status` and `shadow status` say about shadow mode.
#pragma once

#include <string>
#include <vector>

#include "clients/text/cluster_problems.h"
#include "gateway/control/responses.h"

namespace cfsgate::clients {

/// "12 changes followed since 2026-01-31 13:45:00, 0 differences, 0 gaps"
std::string shadow_fact(const responses::Shadow& shadow);
std::vector<Trouble> shadow_troubles(const responses::Status& status);
/// The warning for `is_wal_deleted`.
Trouble deleted_wal_trouble();

}  // namespace cfsgate::clients
