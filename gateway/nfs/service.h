// SPDX-License-Identifier: Apache-2.0
// The NFS export as a part of the daemon: its options, its start, and what `status` says of it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/nfs/server.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

struct NfsOptions {
    bool on = true;
    std::uint16_t port = 2049;        ///< 0: any that is free
    std::vector<std::string> listen;  ///< none: 127.0.0.1 and ::1, as far as the kernel has them
    std::vector<std::string> allow;   ///< export rules, as written
    CallerPolicy policy;
    std::chrono::seconds grace{45};  ///< for the locks of other hosts, after a restart
    bool rpcbind = false;
    std::string state_directory;
};

/// Errors: Invalid, with a text that names the key.
Result<nfs::ServerOptions> to_server_options(const NfsOptions& options,
                                             std::chrono::milliseconds deadline);

/// The daemon works without it: where it cannot start, it says so, is off, and tries again. Any user can take the
/// port while the daemon restarts. Threads: any.
class NfsService {
public:
    /// Borrows the façade.
    NfsService(FileSystem& files, const NfsOptions& options, std::chrono::milliseconds deadline,
               Logger log);

    /// Clients can connect from the start, but their calls wait until this one.
    void resume() CFSGATE_EXCLUDES(mutex_);

    /// Null where it is off.
    const nfs::Server* server() const CFSGATE_EXCLUDES(mutex_);
    /// The reason why there is no server, for display.
    std::string why_off() const CFSGATE_EXCLUDES(mutex_);
    /// Errors: TimedOut; NotSupported where it is off.
    Result<std::vector<responses::NfsClient>> clients() const;
    /// "127.0.0.1:2049 and [::1]:2049"; empty where it is off.
    std::string addresses() const;

private:
    bool start(const nfs::ServerOptions& options) CFSGATE_EXCLUDES(mutex_);

    FileSystem& files_;
    const Logger log_;
    mutable Mutex mutex_;
    std::unique_ptr<nfs::Server> server_ CFSGATE_GUARDED_BY(mutex_);  ///< stays, once it is there
    std::string why_off_ CFSGATE_GUARDED_BY(mutex_);
    bool is_resumed_ CFSGATE_GUARDED_BY(mutex_) = false;
    Worker starter_;  ///< while it cannot start
};

/// Before any other thread is there. A mount of this host writes its pages back to this daemon
/// when memory is short; then it must need none itself, and wait for none.
void prepare_for_memory_pressure(const Logger& log);

}  // namespace cfsgate::gateway::daemon
