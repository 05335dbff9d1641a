// SPDX-License-Identifier: Apache-2.0
// Keeps the mount across daemon processes. Owns the inherited descriptors, the mount and the timers,
// and executes the effects of machine.h, which makes every decision.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/daemon/handover/descriptor_store.h"
#include "gateway/daemon/handover/loopback_mount.h"
#include "gateway/daemon/handover/machine.h"
#include "gateway/daemon/handover/mount_type.h"
#include "gateway/daemon/handover/previous_program.h"
#include "gateway/daemon/probe.h"
#include "gateway/fuse/mount.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::daemon {

struct HandoverOptions {
    std::string mount_point;
    MountType mount_type = MountType::Fuse;
    std::chrono::milliseconds deadline{};  ///< of a change over NFS
    Ports export_ports;                    ///< that local mounts of the export may use
    std::string pid_file;
    std::string run_directory;
    bool take_over = false;
    bool foreground = false;
    Logger log;
    Logger fuse_log;
    /// The daemon's current step, for log messages.
    std::atomic<const char*>* phase = nullptr;
};

/// Threads: the main thread, except where noted. Owns "start-limit" and "mount-limit".
class Handover {
public:
    /// Sleeps; fails early if a stop is requested.
    using Sleep = std::function<Status(std::chrono::milliseconds)>;

    /// Takes the descriptors that were passed to this process. Call it before any thread is started.
    /// `arguments`: the command line.
    explicit Handover(std::vector<std::string> arguments);

    // --- Before the daemon exists ---

    bool has_fallback() const { return previous_.is_there(); }
    /// Reports Launched or OptionsRejected. Does not return if the previous binary takes over.
    void consider_fallback(const handover::Event& event, const Logger& log);

    // --- Startup, in this order ---

    void configure(HandoverOptions options);
    /// Starts the timers, and backs off after failed starts. The stop signals must be blocked.
    Status begin_start(Sleep sleep);
    /// With --take-over, asks the running daemon for its mount. Errors: those of ask_for_place().
    Status host_checked();
    void state_locked();
    /// Resumes the inherited mount, or creates one. `first`: the tree's version when it was opened.
    /// With MountType::None, it only removes the mount that this store had before.
    /// Borrows `files` until close_mount().
    Status mount(FileSystem& files, Version first, Prober& prober) CFSGATE_EXCLUDES(stop_mutex_);
    void end_start(bool succeeded);
    /// Serves the mount until it is stopped or lost. Returns 0 or a positive errno. Without a
    /// mount, it waits for a stop request.
    int serve();

    // --- Shutdown, in this order ---

    void begin_shutdown();
    /// Unmounts, or leaves the mount to the next process.
    void close_mount();
    void ipc_closed();
    /// May execute another binary, or wait for a successor. `signalled`: a stop was requested.
    void finish(bool signalled);

    // --- Any thread ---

    /// Does not block or log. `restart`: the signal was SIGUSR1.
    void request_stop(bool restart) CFSGATE_EXCLUDES(stop_mutex_);
    /// Ends the process without waiting for any component.
    void exit_by_force(const char* reason);
    /// A copy of the machine, for its queries.
    handover::Machine state() const CFSGATE_EXCLUDES(machine_mutex_);

    /// Between a successful mount() and close_mount(), the one for the mount type is not null.
    const fuse::Mount* session() const { return mount_.get(); }
    const LoopbackMount* loopback() const { return loopback_.get(); }
    /// With symbolic links resolved; empty before mount().
    const std::string& mount_point() const { return mount_point_; }
    /// For the descriptors of the store and the IPC service.
    DescriptorStore& descriptors() { return descriptors_; }

private:
    /// Steps the machine and executes the effects, up to the first that fails.
    Status dispatch(const handover::Event& event) CFSGATE_EXCLUDES(machine_mutex_);
    /// For an event whose effects cannot fail.
    void notify(const handover::Event& event);
    Status execute(const handover::Effect& effect);
    void arm(std::optional<Worker>& timer, const char* name, handover::Duration time,
             handover::Event timeout);
    Status back_off(handover::Duration time);
    Status back_off_failing_nfs_calls(handover::Duration time);
    Status request_mount();
    Status mount_over_fuse(FileSystem& files, Version first, Prober& prober);
    Status mount_over_nfs(FileSystem& files, Prober& prober) CFSGATE_EXCLUDES(stop_mutex_);
    void fail_waiting_requests();
    void fail_waiting_ipc_clients();
    void abort_inherited_mount();
    void close_inherited_descriptors();
    void store_mount();
    void close_session(bool unmount) CFSGATE_EXCLUDES(stop_mutex_);
    [[noreturn]] void exit_now(const char* reason) const;
    void execute_previous_binary();

    const std::vector<std::string> arguments_;
    const handover::Timeouts timeouts_;
    HandoverOptions options_;
    Sleep sleep_;

    DescriptorStore descriptors_;
    PreviousProgram previous_;
    fuse::MountDescriptors inherited_;
    const int ipc_socket_;            ///< inherited; owned by descriptors_
    fuse::MountDescriptors aborted_;  ///< the memory of an inherited mount that was aborted
    fuse::MountDescriptors for_successor_;

    mutable Mutex machine_mutex_;  ///< never held while an effect is executed
    handover::Machine machine_ CFSGATE_GUARDED_BY(machine_mutex_);

    /// Held while a stop request uses mount_ and for_successor_, and while mount_ is set or cleared.
    Mutex stop_mutex_;
    std::unique_ptr<fuse::Mount> mount_;
    std::unique_ptr<LoopbackMount> loopback_;  ///< instead of mount_, and under the same rules
    std::jthread former_loopbacks_;            ///< fails their calls, beside mount_
    std::string mount_point_;
    std::atomic<const char*> exit_reason_{""};

    std::optional<Worker> start_timer_;
    std::optional<Worker> mount_timer_;
};

}  // namespace cfsgate::gateway::daemon
