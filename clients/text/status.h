// SPDX-License-Identifier: Apache-2.0
// `cfsgate status` for people: first whether all is well, and if not, what is wrong and what to do.
#pragma once

#include <string>
#include <vector>

#include "clients/text/cluster_problems.h"
#include "gateway/control/responses.h"

namespace cfsgate::clients {

/// The problems and warnings that the daemon's status reveals, the worst first.
std::vector<Trouble> find_trouble(const responses::Status& status);

/// The whole text: `troubles`, then a summary of the cluster, the files, the store and the exports.
std::vector<std::string> status_lines(const responses::Status& status,
                                      const std::vector<Trouble>& troubles);

}  // namespace cfsgate::clients
