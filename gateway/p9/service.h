// SPDX-License-Identifier: Apache-2.0
// The daemon's options for 9P.
#pragma once

#include <string>
#include <vector>

#include "gateway/p9/server.h"

namespace cfsgate::gateway::daemon {

struct P9Options {
    bool on = true;
    std::string socket;               ///< path
    std::vector<std::string> listen;  ///< "127.0.0.1:564"; none: no TCP
    std::vector<std::string> allow;   ///< export rules, as written
    CallerPolicy policy;
};

/// Errors: Invalid, with a text that names the key.
Result<p9::ServerOptions> to_server_options(const P9Options& options);

}  // namespace cfsgate::gateway::daemon
