// SPDX-License-Identifier: Apache-2.0
// `cfsgate status` for people: first whether all is well, and if not, what is wrong and what to do.
#pragma once

#include <string>
#include <vector>

#include "gateway/health/findings.h"

namespace cfsgate::clients {

/// The whole text: the findings, gravest first, then a summary of the cluster, the files, the store
/// and the exports.
std::vector<std::string> status_lines(const responses::Status& status,
                                      const health::Findings& findings);

/// What a shadow has followed, in one line.
std::string shadow_fact(const responses::Shadow& shadow);

}  // namespace cfsgate::clients
