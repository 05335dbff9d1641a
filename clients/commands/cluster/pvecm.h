// SPDX-License-Identifier: Apache-2.0
// The program's behavior under the name `pvecm`. See docs/man/pvecm.1.in.
#pragma once

#include <string>
#include <vector>

namespace cfsgate::clients {

/// `words` follow the program name. Returns the exit code.
int run_pvecm(const std::vector<std::string>& words);

}  // namespace cfsgate::clients
