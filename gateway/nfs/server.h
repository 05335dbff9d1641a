// SPDX-License-Identifier: Apache-2.0
// The NFSv3 and MOUNT server: one event loop for all connections.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/net/caller.h"
#include "gateway/net/export_rules.h"
#include "gateway/net/socket_address.h"
#include "gateway/net/stream_loop.h"
#include "gateway/nfs/lock_manager_options.h"
#include "gateway/nfs/record_reader.h"
#include "store/base/log.h"
#include "store/base/result.h"

namespace cfsgate::gateway::nfs {

struct ServerLimits : StreamLimits {
    RecordLimits record;
    std::size_t all_calls_in_work = 16384;  ///< of all connections, also of those that are gone
    std::size_t all_work_bytes = 128UL << 20;
};

struct ServerOptions {
    std::vector<SocketAddress> listen;
    /// Leaves out the addresses that this kernel does not have, as long as there is another one.
    bool listen_where_possible = false;
    ExportRules rules;
    std::vector<std::string> networks;  ///< of the rules, as written
    CallerPolicy policy;
    std::chrono::milliseconds deadline{30000};  ///< then "try again later", where that does no harm
    ServerLimits limits;
    LockManagerOptions locks;
    /// False only if every client mounts with actimeo=0, and so checks a name at each use.
    bool clients_cache_names = true;
    bool paused = false;  ///< clients can connect, but their calls wait until resume()
};

using ServerCounters = responses::NfsServer;

/// Serves from start() on. Threads: any.
class Server {
public:
    /// Borrows the façade. Errors: what the system says, if it can bind no address.
    /// Otherwise it keeps retrying those that it cannot bind.
    static Result<std::unique_ptr<Server>> start(FileSystem& files, ServerOptions options,
                                                 Logger log);
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Does nothing unless the server is paused. On the owner's thread, and not after stop().
    void resume();
    /// Closes every connection; changes in work go on, and their replies are kept for the repeat.
    void stop();

    Listening listening() const;
    std::vector<SocketAddress> addresses() const { return listening().addresses; }
    const ServerCounters& counters() const;
    /// Waits for the loop. Errors: TimedOut.
    Result<std::vector<responses::NfsClient>> clients() const;

private:
    class Loop;
    explicit Server(std::unique_ptr<Loop> loop);

    std::unique_ptr<Loop> loop_;
};

}  // namespace cfsgate::gateway::nfs
