// SPDX-License-Identifier: Apache-2.0
// Creates the daemon's components in a fixed order, serves, and stops them. docs/internals/daemon.md.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>

#include "gateway/daemon/handover/handover.h"
#include "gateway/daemon/lock_keeper.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/nfs_port_lock.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/start_report.h"
#include "gateway/daemon/stop_signals.h"
#include "gateway/lifecycle/component_list.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

class Database;
class FileSystemComponent;
class IpcComponent;
class Membership;
class WatchdogComponent;

/// Create it after fork_to_background(), and before any other thread.
class Daemon {
public:
    /// Borrows `handover`.
    Daemon(Options options, StartReport report, Handover& handover);
    Daemon(const Daemon&) = delete;
    Daemon& operator=(const Daemon&) = delete;

    /// Returns the exit code: 0, kExitStartFailed, or the error that ended the mount.
    int run();

private:
    Status start();
    Status start_signals();
    Status find_identity();
    Status make_directories() const;
    Status lock_state();
    Result<Database*> open_database();
    Status start_components(Database& database);
    Status start_interfaces();
    /// Fails at once if a stop has been requested.
    Status sleep(std::chrono::milliseconds time) const;
    Status stop_if_asked() const;
    int serve();
    void stop(bool has_started);

    Options options_;
    StartReport report_;
    Handover& handover_;
    Logging logging_;
    Logger log_;
    NodeIdentity node_;
    Prober prober_;
    std::atomic<const char*> phase_{"starting"};  ///< for the message of a timeout
    std::atomic<int> stopped_by_{0};              ///< a signal
    bool pid_file_written_ = false;

    std::optional<LockKeeper> lock_;
    std::optional<NfsPortLock> nfs_ports_;
    ComponentList components_;
    Database* database_ = nullptr;
    FileSystemComponent* core_ = nullptr;
    NfsService* nfs_ = nullptr;
    IpcComponent* ipc_ = nullptr;
    WatchdogComponent* watchdog_ = nullptr;
    Membership* membership_ = nullptr;      ///< null in local mode
    std::unique_ptr<StopSignals> signals_;  ///< last: its thread limits the shutdown of the others
};

/// Whether this host can mount the daemon over NFS (prepare_for_memory_pressure()).
bool locks_memory(const Options& options);

}  // namespace cfsgate::gateway::daemon
