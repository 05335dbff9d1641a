// SPDX-License-Identifier: Apache-2.0
// The 9P server: one event loop for all connections.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/net/caller.h"
#include "gateway/net/export_rules.h"
#include "gateway/net/socket_address.h"
#include "gateway/net/stream_loop.h"
#include "store/base/log.h"
#include "store/base/result.h"

namespace cfsgate::gateway::p9 {

/// The kernel's client does not connect again: who loses the connection loses the mount. So a client that only
/// pauses, as a guest does that is moved to another host, is waited for. What it holds is bounded.
struct ServerLimits : StreamLimits {
    static constexpr std::size_t kReplyBytes = 8UL << 20;
    static constexpr std::chrono::seconds kPatience{600};

    ServerLimits() {
        calls_in_work = 4096;  // a mount is one connection for all programs of its host
        work_bytes = 32UL << 20;
        reply_bytes = kReplyBytes;
        record_time = reply_time = kPatience;
        idle_time = std::chrono::seconds(60);  // only for those that have attached to nothing
    }
    std::size_t all_works = 16384;  ///< of all connections, also of those that are gone
    std::size_t all_work_bytes = 128UL << 20;
};

struct ServerOptions {
    std::string socket;                 ///< the path of a UNIX socket
    std::vector<SocketAddress> listen;  ///< by TCP
    ExportRules rules;
    CallerPolicy policy;
    ServerLimits limits;
};

using ServerCounters = responses::P9Server;

/// Serves from start() on. Threads: any.
class Server {
public:
    /// Borrows the façade. Errors: Busy where another daemon has the socket or the port; what the system says.
    static Result<std::unique_ptr<Server>> start(FileSystem& files, ServerOptions options,
                                                 Logger log);
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Closes every connection; changes in work go on.
    void stop();

    Listening listening() const;
    std::vector<SocketAddress> addresses() const { return listening().addresses; }
    const ServerCounters& counters() const;

private:
    class Loop;
    explicit Server(std::unique_ptr<Loop> loop);

    std::unique_ptr<Loop> loop_;
};

}  // namespace cfsgate::gateway::p9
