// SPDX-License-Identifier: Apache-2.0
// What `status` and `doctor` say about forks and about the durability of acknowledged changes.
#pragma once

#include <string>
#include <vector>

#include "clients/text/status.h"

namespace cfsgate::clients {

std::vector<Trouble> local_mode_troubles(const responses::Status& status);
std::vector<Trouble> divergence_troubles(const responses::Status& status);
/// Empty if the daemon does not report it.
std::string acknowledgement_fact(const responses::Cluster& cluster);

}  // namespace cfsgate::clients
