// SPDX-License-Identifier: Apache-2.0
// 9P as a part of the daemon: its options, its start, and what `status` says of it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/p9/server.h"
#include "store/base/log.h"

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

/// The daemon works without it: where it cannot start, it says so and is off. Threads: any.
class P9Service {
public:
    /// Borrows the façade.
    P9Service(FileSystem& files, const P9Options& options, const Logger& log);

    /// Null if 9P is disabled or could not start.
    const p9::Server* server() const { return server_.get(); }
    /// The reason why the server could not start, for display.
    const std::string& start_error() const { return start_error_; }

private:
    std::unique_ptr<p9::Server> server_;
    std::string start_error_;
};

}  // namespace cfsgate::gateway::daemon
