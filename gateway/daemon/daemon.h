// SPDX-License-Identifier: Apache-2.0
// The daemon's life: start in a fixed order, serve, end in the opposite order. docs/internals/daemon.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "gateway/control/commands.h"
#include "gateway/control/forced_quorum.h"
#include "gateway/control/purge_worker.h"
#include "gateway/control/server.h"
#include "gateway/daemon/cluster_id_maker.h"
#include "gateway/daemon/corosync_conf.h"
#include "gateway/daemon/descriptor_store.h"
#include "gateway/daemon/invite_listener.h"
#include "gateway/daemon/kept_mount.h"
#include "gateway/daemon/link_watch.h"
#include "gateway/daemon/lock_keeper.h"
#include "gateway/daemon/logging.h"
#include "gateway/daemon/options.h"
#include "gateway/daemon/previous_program.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/start_report.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/daemon/stop_signals.h"
#include "gateway/daemon/watchdog.h"
#include "gateway/file_system/file_system.h"
#include "gateway/fuse/mount.h"
#include "gateway/http/server.h"
#include "gateway/ipc/service.h"
#include "gateway/nfs/service.h"
#include "gateway/p9/service.h"
#include "gateway/rrd/metric_files.h"
#include "replication/cluster_sequencer.h"
#include "replication/sequencer.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// One daemon; owns every part. Make it after fork_to_background(), and before any other thread.
class Daemon {
public:
    Daemon(Options options, StartReport report, DescriptorStore descriptors,
           PreviousProgram previous_program);
    Daemon(const Daemon&) = delete;
    Daemon& operator=(const Daemon&) = delete;

    /// Returns the exit code: 0, kExitStartFailed, or what ended the mount.
    int run();

private:
    Status start();
    void limit_start();
    Status start_signals();
    Status find_identity();
    void find_address();
    Status make_directories() const;
    Status take_place();
    Status lock_state();
    Status open_store();
    Status open_database();
    Status need_address() const;
    Status make_sequencer();
    Status name_file_system();
    Status mount() CFSGATE_EXCLUDES(stoppable_mutex_);
    Status start_ipc();
    void keep_ipc_name();
    void start_cluster();
    void start_nfs();
    void start_p9();
    Result<nlohmann::json> status(bool with_checksum) const;
    Status start_control();
    void start_metrics();
    void start_invites();
    void start_watchdog();
    Status stop_if_asked() const;

    void await_cluster() const;
    int serve();
    void end() CFSGATE_EXCLUDES(stoppable_mutex_);
    void end_mount() CFSGATE_EXCLUDES(stoppable_mutex_);
    void end_store();
    void leave_to_previous_program(bool was_asked_to_end) const;
    void stop_serving(bool may_leave) CFSGATE_REQUIRES(stoppable_mutex_);
    void request_stop(int signal) CFSGATE_EXCLUDES(stoppable_mutex_);
    void end_by_force(const char* reason);

    Options options_;
    StartReport report_;
    Logging logging_;
    Logger log_;
    std::string node_name_;
    Result<std::string> address_ = fail(Errno::NotFound);
    gid_t www_data_ = 0;
    std::uint32_t start_time_ = 0;
    Prober prober_;
    std::atomic<const char*> doing_{"starting"};  ///< for the message of a forced end
    std::atomic<int> stopped_by_{0};              ///< a signal
    std::atomic<bool> mounted_{false};
    bool pid_file_written_ = false;

    DescriptorStore descriptors_;
    KeptMount kept_mount_{descriptors_};
    PreviousProgram previous_program_;
    Worker start_limit_;
    std::atomic<bool> made_mount_{false};    ///< and did not take over that of the process before
    fuse::MountDescriptors left_mount_;      ///< for a successor that has asked for it
    std::atomic<bool> leaves_mount_{false};  ///< the next process goes on with it
    Version first_version_;                  ///< of the tree, when it was opened

    // In the order of the start; end() and the destructors go backwards.
    std::optional<LockKeeper> lock_;
    std::unique_ptr<Database> database_;
    store::Store* store_ = nullptr;  ///< that of database_
    std::unique_ptr<PurgeWorker> purges_;
    std::unique_ptr<CorosyncConf> corosync_conf_;  ///< in a cluster
    std::unique_ptr<replication::Values> values_;
    std::unique_ptr<replication::Sequencer> sequencer_;
    replication::ClusterSequencer* cluster_ = nullptr;  ///< the same, in a cluster
    std::unique_ptr<ClusterIdMaker> cluster_id_;        ///< in a cluster
    std::unique_ptr<FileSystem> files_;
    std::unique_ptr<fuse::Mount> mount_;
    std::unique_ptr<rrd::MetricFiles> metric_files_;
    std::unique_ptr<ipc::Service> ipc_;  ///< none where it is off
    std::unique_ptr<NfsService> nfs_;
    std::unique_ptr<P9Service> p9_;
    Mutex stoppable_mutex_;
    /// The mount while it may serve, for the signal thread.
    fuse::Mount* stoppable_ CFSGATE_GUARDED_BY(stoppable_mutex_) = nullptr;
    std::unique_ptr<Watchdog> watchdog_;
    std::unique_ptr<ControlCommands> commands_;
    ControlCounters control_counters_;
    std::unique_ptr<LinkWatch> links_;             ///< in a cluster
    std::unique_ptr<ForcedQuorum> forced_quorum_;  ///< in a cluster
    std::unique_ptr<http::Server> prometheus_;     ///< none where nobody wants it
    std::unique_ptr<ControlServer> control_;
    std::unique_ptr<InviteListener> invites_;  ///< in a cluster
    std::unique_ptr<StopSignals> signals_;  ///< last: its thread watches over the end of the others
};

}  // namespace cfsgate::gateway::daemon
