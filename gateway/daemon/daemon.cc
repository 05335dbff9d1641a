// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/daemon.h"

#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <string>
#include <utility>

#include "gateway/daemon/audit/audit_log.h"
#include "gateway/daemon/control_component.h"
#include "gateway/daemon/crash_count.h"
#include "gateway/daemon/crash_guard.h"
#include "gateway/daemon/directories.h"
#include "gateway/daemon/exclusive_resources.h"
#include "gateway/daemon/file_system_component.h"
#include "gateway/daemon/front_end_components.h"
#include "gateway/daemon/handover/loopback_mount.h"
#include "gateway/daemon/handover/patience.h"
#include "gateway/daemon/instance.h"
#include "gateway/daemon/startup/database.h"
#include "gateway/daemon/store_component.h"
#include "gateway/membership/membership.h"
#include "store/base/clock.h"
#include "store/base/contain.h"
#include "store/base/directories.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kLockPatience{10};
constexpr std::chrono::milliseconds kBetweenLocks{1000};
constexpr std::chrono::milliseconds kBetweenLocksInHandover{5};

const char* signal_name(int signal) {
    switch (signal) {
        case SIGHUP: return "SIGHUP";
        case SIGINT: return "SIGINT";
        case SIGUSR1: return "SIGUSR1";
        default: return "SIGTERM";
    }
}

bool has_mount(const Options& options) { return options.mount_type != MountType::None; }

}  // namespace

Daemon::Daemon(Options options, StartReport report, Handover& handover)
    : options_(std::move(options)),
      report_(std::move(report)),
      handover_(handover),
      logging_(options_.identity, options_.foreground, options_.debug),
      log_(logging_.part("main")) {
    observe_exceptions([log = log_](const std::string& text) {
        log->critical(
            "internal error: {}; the daemon keeps running. This is a bug, please report it", text);
    });
    handover_.configure({.mount_point = options_.mount_point,
                         .mount_type = options_.mount_type,
                         .deadline = options_.deadline,
                         .export_ports = recorded_export_ports(options_),
                         .pid_file = options_.pid_file,
                         .run_directory = options_.run_directory,
                         .take_over = options_.take_over,
                         .foreground = options_.foreground,
                         .log = log_,
                         .fuse_log = logging_.part("fuse"),
                         .phase = &phase_});
}

int Daemon::run() {
    const Status started = contain("starting", [this] { return start(); });
    handover_.end_start(started.has_value());
    int code = kExitStartFailed;
    if (started) {
        const std::string served = has_mount(options_) ? options_.mount_point : "without a mount";
        report_.ready("serving " + served);
        log_->info("startup complete: node {} serves {}", node_.name, served);
        code = contain("serving", [this] { return serve(); }).value_or(kExitStartFailed);
        // Clients of a daemon that is only being restarted go on trying while this file exists.
        if (const Status raised = raise_restart_flag(options_.run_directory, node_.www_data);
            !raised) {
            log_->warn("{}", raised.error().detail);
        }
    } else {
        log_->critical("{}", started.error().detail);
        report_.failed(started.error().detail);
    }
    if (!contain("ending", [&] { stop(started.has_value()); }))
        handover_.exit_by_force("an internal error");
    handover_.finish(signals_ && signals_->finish());
    log_->info("daemon stopped with exit code {}", code);
    return code;
}

bool locks_memory(const Options& options) {
    return options.shadow_directory.empty() &&
           (options.nfs.on || options.mount_type == MountType::Nfs);
}

Status Daemon::start() {
    node_.start_time = system_wall_clock()();
    node_.is_handed_over = options_.take_over || handover_.descriptors().has_inherited();
    CFSGATE_TRY(start_signals());
    CFSGATE_TRY(
        handover_.begin_start([this](std::chrono::milliseconds time) { return sleep(time); }));
    if (locks_memory(options_)) prepare_for_memory_pressure(log_);
    CFSGATE_TRY(find_identity());
    ::umask(027);
    CFSGATE_TRY(make_directories());
    CFSGATE_TRY(handover_.host_checked());
    CFSGATE_TRY(lock_state());
    handover_.state_locked();
    phase_ = "checking for another daemon";
    nfs_ports_.emplace(options_.control, NfsPortLock::Side::Daemon, log_).await_other_side();
    const bool inherits_ipc = handover_.descriptors().look_at(kIpcDescriptor) >= 0;
    const bool creates_mount = has_mount(options_) && !handover_.state().inherits_mount();
    CFSGATE_TRY(check_unused({.ipc_service = inherits_ipc ? "" : options_.ipc,
                              .mount_point = creates_mount ? options_.mount_point : "",
                              .control_socket = options_.control},
                             prober_));
    count_crashes(options_.control, options_.state_directory, components_, log_);
    database_ = CFSGATE_TRY(open_database());
    CFSGATE_TRY(start_components(*database_));
    CFSGATE_TRY(start_interfaces());
    CFSGATE_TRY(write_pid_file(options_.pid_file));
    pid_file_written_ = true;
    clear_restart_flag(options_.run_directory);
    return stop_if_asked();
}

Status Daemon::start_signals() {
    StopSignals::Actions actions;
    // Logs nothing: the log may hang with the disk, and the grace time is enforced only afterwards.
    actions.stop = [this](int signal) {
        stopped_by_ = signal;
        handover_.request_stop(signal == SIGUSR1);
    };
    actions.give_up = [this](const char* reason) { handover_.exit_by_force(reason); };
    signals_ = CFSGATE_TRY(StopSignals::start(std::move(actions)));
    return {};
}

Status Daemon::find_identity() {
    phase_ = "resolving the node name";
    node_.name = CFSGATE_TRY(find_node_name(options_.node_name));
    node_.address = find_node_address(node_.name);
    if (node_.address) {
        log_->info("node name resolved: {} is {}", node_.name, *node_.address);
    } else {
        std::string& detail = node_.address.error().detail;
        log_->warn("{}", detail);
        detail = "corosync.conf exists, so this node needs an address that its peers can reach: " +
                 detail + "; or start with --local";
    }
    node_.www_data = CFSGATE_TRY(find_group(kTreeGroup));
    return {};
}

Status Daemon::make_directories() const {
    const std::string control = std::filesystem::path(options_.control).parent_path();
    for (const std::string& directory :
         {options_.state_directory, options_.run_directory, control}) {
        CFSGATE_TRY(make_directory(directory, 0750));
        CFSGATE_TRY(check_only_root_writes(directory));
    }
    // Restored files can have any mode. A user who can open the directory could also lock it.
    CFSGATE_TRY(make_private(options_.state_directory));
    // Others may write there (a container's /run): the pid file takes the place of what they made.
    CFSGATE_TRY(make_directory(std::filesystem::path(options_.pid_file).parent_path(), 0755));
    return give_to_group(options_.run_directory, node_.www_data);
}

/// A former daemon may still be ending.
Status Daemon::lock_state() {
    phase_ = "waiting for the state directory lock";
    const auto deadline =
        std::chrono::steady_clock::now() + patience("CFSGATE_LOCK_PATIENCE", kLockPatience);
    while (true) {
        auto lock =
            store::DirectoryLock::acquire(options_.state_directory, std::chrono::seconds(0));
        if (lock) {
            lock_.emplace(std::move(*lock), options_.state_directory, log_);
            return {};
        }
        const bool give_up = std::chrono::steady_clock::now() >= deadline;
        if (lock.error().code != Errno::Busy || give_up) return tl::unexpected(lock.error());
        CFSGATE_TRY(sleep(options_.take_over ? kBetweenLocksInHandover : kBetweenLocks));
    }
}

Result<Database*> Daemon::open_database() {
    phase_ = "opening the store";
    CFSGATE_TRY(install_crash_guard(options_.state_directory));
    StartupOptions startup = startup_options(options_);
    DescriptorStore& descriptors = handover_.descriptors();
    startup.store.keeper.take = [&descriptors] {
        UniqueFd kept = descriptors.take(kTreeDescriptor);
        // As long as systemd has it, its file system cannot be unmounted; and it proves something once.
        if (kept.valid()) descriptors.drop(kTreeDescriptor);
        return kept;
    };
    startup.store.keeper.keep = [&descriptors](int fd) {
        fd >= 0 ? descriptors.keep(kTreeDescriptor, fd) : descriptors.drop(kTreeDescriptor);
    };
    startup.inherits_mount = handover_.state().inherits_mount();
    if (!node_.address) startup.member_address = tl::unexpected(node_.address.error());
    auto database =
        CFSGATE_TRY(Database::open(startup, logging_.part("store"), logging_.part("config.db")));
    return &components_.add<StoreComponent>(std::move(database), options_, node_.name, phase_, log_)
                .database();
}

/// Components stop in the reverse of the order in which they are added.
Status Daemon::start_components(Database& database) {
    const Version first_version = CFSGATE_TRY(database.store().read())->head().version;
    core_ = &components_.add<FileSystemComponent>(database, options_, node_, logging_);
    CFSGATE_TRY(core_->start());
    components_.add<AuditLogComponent>(*core_, options_, node_.name, logging_.part("history"),
                                       [this] { return handover_.state().keeps_mount(); });
    CFSGATE_TRY(stop_if_asked());

    // The first front end to start and the last to stop: its clients wait for nothing else.
    phase_ = "starting the IPC service";
    ipc_ = &components_.add<IpcComponent>(*core_, handover_);
    if (!options_.ipc.empty()) CFSGATE_TRY(ipc_->start(options_, node_.www_data, logging_));

    // Stops after the mount: stopping waits for a probe, which the stopped session does not answer.
    watchdog_ = &components_.add<WatchdogComponent>();
    components_.add<MountComponent>(handover_);
    // Stops before the mount: waiting callers must have their responses, or the unmount would hang.
    components_.on_stop("the sequencer", [this] { core_->sequencer().stop(); });
    const auto mount = [&]() -> Status {
        phase_ = "mounting";
        CFSGATE_TRY(handover_.mount(core_->files(), first_version, prober_));
        if (has_mount(options_)) options_.mount_point = handover_.mount_point();
        return {};
    };
    if (options_.mount_type != MountType::Nfs) CFSGATE_TRY(mount());

    if (core_->cluster() != nullptr) {
        phase_ = "connecting to the cluster";
        membership_ = &components_.add<Membership>(
            database.store(), *core_->cluster(), core_->values(),
            MembershipOptions{.node_name = node_.name,
                              .address = *node_.address,
                              .state_directory = options_.state_directory,
                              .run_directory = options_.run_directory,
                              .corosync_conf = options_.corosync_conf,
                              .invite_port = options_.invite_port},
            logging_.part("cluster"));
    }
    database.start(core_->sequencer());
    // Last, because the server has to answer calls as soon as it is mounted.
    if (options_.mount_type == MountType::Nfs) CFSGATE_TRY(mount());
    watchdog_->start(has_mount(options_)
                         ? watched_mount(options_.mount_point)
                         : watched_store(database.store(), options_.state_directory),
                     logging_);
    return {};
}

Status Daemon::start_interfaces() {
    phase_ = "starting the NFS export";
    nfs_ = &components_.add<NfsComponent>(core_->files(), options_, logging_.part("nfs")).service();
    phase_ = "starting 9P";
    components_.add<P9Component>(core_->files(), options_.p9, logging_.part("9p"));
    Ports former = awaited_export_ports(recorded_export_ports(options_));
    const auto port = export_port(options_.nfs, nfs_->addresses());
    // nfs-listen can take the export away from a mount's address.
    const auto& listen = options_.nfs.listen;
    if (port && (listen.empty() || !has_unserved_mount(*port, listen))) former.erase(*port);
    // Only `cfsgate --instance` and srv-pve.mount need it, so a failure does not prevent the start.
    if (const Status written = write_instance_file(options_, node_.name, port, former); !written) {
        log_->warn("{}", written.error().detail);
    }
    components_.add<FormerPortsComponent>(former, log_);

    phase_ = "starting the control socket";
    auto& control = components_.add<ControlComponent>(components_, *core_, options_, node_);
    OptionalParts parts{.nfs = nfs_};
    if (membership_ != nullptr) {
        parts.forced_quorum = membership_->forced_quorum();
        parts.forks = membership_->forks();
        parts.stray_guests = [this] { return membership_->nodes_of_stray_guests(); };
    }
    CFSGATE_TRY(control.start(std::move(parts), logging_));
    // cfsgate-invite and the commands that it runs use only the default control socket.
    if (membership_ != nullptr && options_.control == default_paths::kControl) {
        components_.on_stop("the join listener", [this] { membership_->stop_join_listener(); });
        membership_->start_join_listener(logging_.part("invitations"));
    }
    return {};
}

Status Daemon::sleep(std::chrono::milliseconds time) const {
    return signals_->sleep(time) ? Status() : stop_if_asked();
}

Status Daemon::stop_if_asked() const {
    if (!signals_->requested()) return {};
    return fail(Errno::Interrupted, "stop requested during startup");
}

int Daemon::serve() {
    constexpr int kCodeMax = 254;
    ipc_->store_socket();
    // Only a synced node can tell whether a change that was in flight during the restart was applied.
    if (membership_ != nullptr && (handover_.state().resumed_mount() || !has_mount(options_))) {
        phase_ = "waiting for the cluster";
        membership_->await_sync(core_->files(), [this](std::chrono::milliseconds time) {
            return signals_->sleep(time);
        });
    }
    // Before the sync, a call that has waited through the restart would fail for lack of quorum.
    nfs_->resume();
    watchdog_->begin_probing();
    phase_ = "serving the mount";
    const int result = handover_.serve();
    if (result != 0) {
        log_->error("{} session failed on {}: error {}",
                    options_.mount_type == MountType::Nfs ? "NFS" : "FUSE", options_.mount_point,
                    result);
    } else if (!signals_->requested()) {
        log_->warn("mount lost: {} was unmounted or aborted externally; stopping",
                   options_.mount_point);
    }
    return std::clamp(result, 0, kCodeMax);
}

void Daemon::stop(bool has_started) {
    if (signals_) signals_->begin_end();
    if (const int signal = stopped_by_; signal != 0) {
        ::sd_notify(0, "STOPPING=1");
        log_->info("stopping on {}", signal_name(signal));
    }
    handover_.begin_shutdown();
    // Locks wait from here on. Only systemd passes tree.mdb on: neither --take-over nor the fallback
    // after a failed start does.
    if (has_started && handover_.state().keeps_mount() && handover_.descriptors().works())
        database_->allow_handover();
    components_.stop(phase_);
    lock_.reset();
    if (pid_file_written_ && !handover_.state().keeps_mount()) ::unlink(options_.pid_file.c_str());
}

}  // namespace cfsgate::gateway::daemon
