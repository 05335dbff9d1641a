// SPDX-License-Identifier: Apache-2.0
// The table of `top`. No I/O.
#pragma once

#include <string>
#include <vector>

#include "gateway/api/responses.h"

namespace cfsgate::clients {

/// Compares two answers to `status`, `seconds` apart. An unknown rate is "-", for instance after a
/// restart of the daemon.
std::vector<std::string> top_lines(const responses::Status& before, const responses::Status& now,
                                   double seconds);

}  // namespace cfsgate::clients
