// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/handover.h"

#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <system_error>
#include <utility>

#include "gateway/daemon/exit_codes.h"
#include "gateway/daemon/handover/failed_starts.h"
#include "gateway/daemon/handover/kept_mount.h"
#include "gateway/daemon/handover/mount_point.h"
#include "gateway/daemon/handover/patience.h"
#include "gateway/daemon/handover/succession.h"
#include "store/base/check.h"
#include "store/base/clock.h"
#include "store/base/mount_table.h"

namespace cfsgate::gateway::daemon {
namespace {

bool is_complete_mount(const fuse::MountDescriptors& mount) {
    return mount.device.valid() && mount.memory.valid();
}

handover::Fallback fallback_to(const PreviousProgram& previous) {
    if (!previous.is_there()) return handover::Fallback::None;
    return previous.has_turn() ? handover::Fallback::Due : handover::Fallback::Available;
}

void cancel_timer(std::optional<Worker>& timer) {
    if (timer) timer->stop();
}

/// The component that hangs may hold any lock, so SIGALRM ends even the logging.
void limit_forced_exit() {
    constexpr unsigned kSeconds = 2;
    static_cast<void>(std::signal(SIGALRM, SIG_DFL));
    ::alarm(kSeconds);
}

/// A daemon without a mount has no claim to the mount point, which another daemon may be using.
Status unmount_own_loopback(const FileSystem& files, const HandoverOptions& options) {
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* const mount =
        find_mount(table, to_mount_point(options.mount_point).value_or(""));
    if (mount == nullptr || !can_resume(files, *mount)) return {};
    return unmount_former_loopback(options.mount_point, options.log);
}

}  // namespace

Handover::Handover(std::vector<std::string> arguments)
    : arguments_(std::move(arguments)),
      timeouts_{.start = patience("CFSGATE_START_PATIENCE", handover::kStartTimeout),
                .mount = patience("CFSGATE_MOUNT_PATIENCE", handover::kMountTimeout)},
      previous_(descriptors_, arguments_),
      inherited_{descriptors_.take(kMountDescriptor), descriptors_.take(kMountMemoryDescriptor)},
      ipc_socket_(descriptors_.look_at(kIpcDescriptor)),
      machine_({.supervised = descriptors_.works(),
                .mount = is_complete_mount(inherited_),
                .fallback = fallback_to(previous_)},
               timeouts_) {}

// --- Events ---

void Handover::consider_fallback(const handover::Event& event, const Logger& log) {
    options_.log = log;
    notify(event);
    options_.log = {};
}

void Handover::configure(HandoverOptions options) { options_ = std::move(options); }

Status Handover::begin_start(Sleep sleep) {
    sleep_ = std::move(sleep);
    handover::StartBegan event{.take_over = options_.take_over};
    if (is_complete_mount(inherited_)) event.unserved_for = fuse::unserved_for(inherited_);
    return dispatch(event);
}

Status Handover::host_checked() { return dispatch(handover::HostChecked{}); }

void Handover::state_locked() { notify(handover::StateLocked{}); }

Status Handover::mount(FileSystem& files, Version first, Prober& prober) {
    if (options_.mount_type != MountType::Fuse && state().inherits_mount()) {
        options_.log->warn("mount-type has changed; aborting the FUSE mount");
        notify(handover::ResumeFailed{.permanent = true});
    }
    switch (options_.mount_type) {
        case MountType::Fuse: CFSGATE_TRY(mount_over_fuse(files, first, prober)); break;
        case MountType::Nfs: CFSGATE_TRY(mount_over_nfs(files, prober)); break;
        case MountType::None: CFSGATE_TRY(unmount_own_loopback(files, options_)); break;
    }
    former_loopbacks_ = refuse_former_loopback_mounts(files, options_.log);
    return {};
}

Status Handover::mount_over_fuse(FileSystem& files, Version first, Prober& prober) {
    const Logger& log = options_.fuse_log;
    if (state().inherits_mount()) {
        const std::string previous = fuse::place_of(inherited_).value_or(options_.mount_point);
        auto resumed = resume_mount(files, inherited_, options_.mount_point, first, log);
        if (resumed) {
            log->info("mount handover complete on {}", previous);
            mount_point_ = previous;
            const MutexLock lock(stop_mutex_);
            mount_ = std::move(*resumed);
            return dispatch(handover::MountResumed{});
        }
        notify(handover::ResumeFailed{.permanent = is_permanent_failure(resumed.error().code)});
        if (state().inherits_mount()) return tl::unexpected(resumed.error());
        log->warn("mount handover failed on {}; aborting the old mount: {}", previous,
                  resumed.error().detail);
    }
    CFSGATE_TRY(unmount_former_loopback(options_.mount_point, options_.log));
    mount_point_ = CFSGATE_TRY(prepare_mount_point(options_.mount_point, prober, log));
    auto created = CFSGATE_TRY(fuse::Mount::create(files, mount_point_, log));
    {
        const MutexLock lock(stop_mutex_);
        mount_ = std::move(created);
    }
    return dispatch(handover::MountCreated{});
}

Status Handover::mount_over_nfs(FileSystem& files, Prober& prober) {
    auto opened = CFSGATE_TRY(LoopbackMount::open(files, {options_.mount_point, options_.deadline},
                                                  prober, options_.log));
    mount_point_ = opened->mount_point();
    {
        const MutexLock lock(stop_mutex_);
        loopback_ = std::move(opened);
    }
    if (!loopback_->is_resumed()) return dispatch(handover::MountCreated{});
    options_.log->info("mount handover complete on {}", mount_point_);
    return dispatch(handover::MountResumed{});
}

void Handover::end_start(bool succeeded) {
    succeeded ? notify(handover::StartSucceeded{}) : notify(handover::StartFailed{});
}

int Handover::serve() {
    notify(handover::ServingBegan{});
    if (loopback_) return loopback_->serve();
    if (mount_) return mount_->serve();
    while (sleep_(std::chrono::hours(24))) {
    }
    return 0;
}

void Handover::begin_shutdown() { notify(handover::ShutdownBegan{}); }

void Handover::close_mount() { notify(handover::RequestsDrained{}); }

void Handover::ipc_closed() { notify(handover::IpcClosed{}); }

void Handover::finish(bool signalled) { notify(handover::ShutdownDone{.signalled = signalled}); }

void Handover::request_stop(bool restart) {
    const MutexLock lock(stop_mutex_);
    if (restart && mount_) {
        auto copies = mount_->descriptors();
        if (copies && fuse::successor_of(*copies) != 0) for_successor_ = std::move(*copies);
    }
    notify(handover::StopRequested{.restart = restart,
                                   .successor = for_successor_.device.valid(),
                                   .over_nfs = options_.mount_type == MountType::Nfs});
}

void Handover::exit_by_force(const char* reason) {
    exit_reason_ = reason;
    notify(handover::ShutdownAborted{});
}

handover::Machine Handover::state() const {
    const MutexLock lock(machine_mutex_);
    return machine_;
}

// --- Effects ---

// An effect that dispatches its answer recurses once.
// NOLINTBEGIN(misc-no-recursion)
Status Handover::dispatch(const handover::Event& event) {
    handover::Effects effects;
    {
        const MutexLock lock(machine_mutex_);
        effects = machine_.step(event);
    }
    for (const handover::Effect& effect : effects.list()) CFSGATE_TRY(execute(effect));
    return {};
}

void Handover::notify(const handover::Event& event) {
    const Status executed = dispatch(event);
    CFSGATE_CHECK(executed.has_value());
}

Status Handover::execute(const handover::Effect& effect) {
    using enum handover::Action;
    switch (effect.action) {
        case ArmStartTimer:
            arm(start_timer_, "start-limit", effect.time, handover::StartTimedOut{});
            break;
        case CancelStartTimer: cancel_timer(start_timer_); break;
        case ArmMountTimer:
            arm(mount_timer_, "mount-limit", effect.time, handover::MountTimedOut{});
            break;
        case CancelMountTimer: cancel_timer(mount_timer_); break;
        case RecordStart:
            *options_.phase = "waiting to retry after a failed start";
            return dispatch(handover::StartRecorded{
                record_start(options_.run_directory, system_boot_clock()())});
        case BackOff: return back_off(effect.time);
        case BackOffFailingNfsCalls: return back_off_failing_nfs_calls(effect.time);
        case ResetBackoff: forget_failed_starts(options_.run_directory); break;
        case RequestMount: return request_mount();
        case FailWaitingRequests: fail_waiting_requests(); break;
        case FailWaitingIpcClients: fail_waiting_ipc_clients(); break;
        case AbortInheritedMount: abort_inherited_mount(); break;
        case CloseInheritedDescriptors: close_inherited_descriptors(); break;
        case StoreMount: store_mount(); break;
        case StoreBinary: descriptors_.keep(kProgramDescriptor, open_own_program().get()); break;
        case DiscardIpcSocket: descriptors_.drop(kIpcDescriptor); break;
        case StopSession: loopback_ ? loopback_->stop() : mount_->stop(); break;
        case SuspendSession: loopback_ ? loopback_->stop() : mount_->stop_and_leave(); break;
        case FinishRequests:
            *options_.phase = "handing the mount over to the next process";
            loopback_ ? loopback_->leave() : mount_->leave();
            break;
        case Unmount: close_session(true); break;
        case ReleaseMount: close_session(false); break;
        case DetachMount:
            limit_forced_exit();
            ::umount2(mount_point_.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
            break;
        case AbortStart: exit_now("startup timed out and the previous binary is available");
        case ExitByForce: exit_now(exit_reason_);
        case ExecutePreviousBinary: execute_previous_binary(); break;
        case UncountStart: previous_.take_start_back(); break;
        case AwaitSuccessor:
            if (!await_successor(for_successor_)) notify(handover::SuccessorExited{});
            break;
        case ExecuteOwnBinary:
            options_.log->error("handover failed: the new process has exited; restarting");
            start_again(for_successor_, arguments_, options_.foreground);
            options_.log->critical("cannot restart the daemon: {}",
                                   std::generic_category().message(errno));
            break;
    }
    return {};
}

void Handover::arm(std::optional<Worker>& timer, const char* name, handover::Duration time,
                   handover::Event timeout) {
    cancel_timer(timer);
    Worker& worker = timer.emplace();
    worker.start(name, "monitoring a handover timeout", [this, &worker, time, timeout] {
        if (worker.pause(time)) notify(timeout);
    });
    worker.wake();
}

Status Handover::request_mount() {
    inherited_ = CFSGATE_TRY(ask_for_place(options_.pid_file, options_.mount_type));
    if (options_.mount_type != MountType::Fuse) return {};
    return dispatch(handover::MountReceived{fuse::unserved_for(inherited_)});
}

void Handover::close_session(bool unmount) {
    std::unique_ptr<fuse::Mount> session;
    std::unique_ptr<LoopbackMount> loopback;
    {
        const MutexLock lock(stop_mutex_);
        session = std::move(mount_);
        loopback = std::move(loopback_);
    }
    if (unmount && loopback) loopback->unmount();
    loopback.reset();
    former_loopbacks_ = {};
    if (unmount && session) {
        const std::uint32_t connection = session->connection();
        session->unmount();
        session.reset();
        detach_leftover(mount_point_, connection, options_.log);
        descriptors_.drop(kMountDescriptor);
        descriptors_.drop(kMountMemoryDescriptor);
    }
    session.reset();
    notify(handover::MountClosed{});
}
// NOLINTEND(misc-no-recursion)

Status Handover::back_off(handover::Duration time) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
    if (seconds > 0) options_.log->info("previous start failed; retrying in {} s", seconds);
    return sleep_(time);
}

/// Releases the ports before the start continues, which needs them.
Status Handover::back_off_failing_nfs_calls(handover::Duration time) {
    const std::jthread refusal = start_refusing_nfs_calls(options_.export_ports, options_.log);
    return back_off(time);
}

/// Runs on the mount timer's thread until the timer is cancelled.
void Handover::fail_waiting_requests() {
    options_.log->error(
        "mount handover timed out on {} after {} s; failing pending requests (startup phase: {})",
        options_.mount_point,
        std::chrono::duration_cast<std::chrono::seconds>(timeouts_.mount).count(),
        options_.phase->load());
    abort_connection(options_.mount_point);
    refuse_clients(ipc_socket_, [this] { return mount_timer_->pause({}); });
}

/// Runs on the mount timer's thread until the timer is cancelled.
void Handover::fail_waiting_ipc_clients() {
    if (ipc_socket_ < 0) return;
    options_.log->warn("startup not complete after {} s; refusing IPC clients (startup phase: {})",
                       std::chrono::duration_cast<std::chrono::seconds>(timeouts_.mount).count(),
                       options_.phase->load());
    refuse_clients(ipc_socket_, [this] { return mount_timer_->pause({}); });
}

void Handover::abort_inherited_mount() {
    const std::string place = fuse::place_of(inherited_).value_or(options_.mount_point);
    descriptors_.drop(kMountDescriptor);
    descriptors_.drop(kMountMemoryDescriptor);
    aborted_.memory = std::move(inherited_.memory);
    inherited_ = {};
    ::umount2(place.c_str(), MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW);
}

void Handover::close_inherited_descriptors() {
    inherited_ = {};
    // The process that offered the aborted mount waits to learn that this one serves.
    if (aborted_.memory.valid()) fuse::name_server(aborted_, ::getpid());
    aborted_ = {};
    descriptors_.take(kIpcDescriptor);
    descriptors_.drop(kIpcDescriptor);
}

void Handover::store_mount() {
    if (loopback_) return;
    const auto copies = mount_->descriptors();
    if (!copies) {
        options_.fuse_log->warn(
            "mount handover unavailable: {}; a restart will interrupt the mount",
            copies.error().detail);
        return;
    }
    descriptors_.keep(kMountDescriptor, copies->device.get());
    descriptors_.keep(kMountMemoryDescriptor, copies->memory.get());
}

void Handover::exit_now(const char* reason) const {
    limit_forced_exit();
    options_.log->critical("forced exit: {} (phase: {})", reason, options_.phase->load());
    ::_exit(kExitForced);
}

void Handover::execute_previous_binary() {
    KeptFiles files = descriptors_.left();
    if (is_complete_mount(inherited_)) {
        files.emplace_back(kMountDescriptor, inherited_.device.get());
        files.emplace_back(kMountMemoryDescriptor, inherited_.memory.get());
    }
    previous_.execute(files, arguments_, options_.log);
}

}  // namespace cfsgate::gateway::daemon
