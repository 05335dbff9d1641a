// SPDX-License-Identifier: Apache-2.0
// Decides what happens to the mount as a daemon process starts and ends. Events go in and effects
// come out; there is no I/O, clock or thread. handover.h is the driver. docs/internals/daemon.md.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <variant>

namespace cfsgate::gateway::daemon::handover {

using Duration = std::chrono::milliseconds;

/// How long a start may take while another binary or process could serve instead.
inline constexpr std::chrono::seconds kStartTimeout{5};
/// How long requests wait for a daemon, over all starts. Long enough to rebuild a store.
inline constexpr std::chrono::seconds kMountTimeout{20};
inline constexpr std::chrono::seconds kBackoffMax{30};
inline constexpr std::chrono::seconds kBackoffMaxWhileRequestsWait{1};

struct Timeouts {
    Duration start = kStartTimeout;
    Duration mount = kMountTimeout;
};

enum class Fallback : std::uint8_t {
    None,       ///< this binary served last, or the previous one rejects the options
    Available,  ///< the previous binary can serve if this start fails
    Due,        ///< the last start of this binary crashed or hung
};

/// What the process finds when it is executed.
struct Inheritance {
    bool supervised = false;  ///< systemd stores descriptors, and restarts the daemon
    bool mount = false;
    Fallback fallback = Fallback::None;
};

// --- Events of the main thread, in the order in which they can occur ---

struct Launched {};
struct OptionsRejected {};
struct StartBegan {
    bool take_over = false;   ///< the descriptors will come from a running daemon
    Duration unserved_for{};  ///< of an inherited mount
};
/// Answers Action::RecordStart.
struct StartRecorded {
    std::chrono::seconds failing_for{};  ///< since the first of consecutive failed starts
};
/// The checks that need no lock have passed, so a running daemon may be asked to stop.
struct HostChecked {};
/// Answers Action::RequestMount.
struct MountReceived {
    Duration unserved_for{};
};
struct StateLocked {};
struct ResumeFailed {
    bool permanent = false;  ///< no other binary could resume the mount either
};
struct MountResumed {};
struct MountCreated {};
struct StartSucceeded {};
struct StartFailed {};
/// The process waits for nothing else before it answers requests.
struct ServingBegan {};
struct ShutdownBegan {};
/// No more responses will be sent through the mount.
struct RequestsDrained {};
/// Answers Action::Unmount and Action::ReleaseMount.
struct MountClosed {};
struct IpcClosed {};
struct ShutdownDone {
    bool signalled = false;
};
/// Answers Action::AwaitSuccessor, unless the successor serves.
struct SuccessorExited {};

// --- Events of other threads, which can occur at any time ---

struct StopRequested {
    bool restart = false;    ///< SIGUSR1
    bool successor = false;  ///< a process with --take-over has asked for the mount
    bool over_nfs = false;   ///< the kernel keeps the mount, so no process has to hold it
};
struct StartTimedOut {};
struct MountTimedOut {};
/// The shutdown cannot be completed.
struct ShutdownAborted {};

using Event =
    std::variant<Launched, OptionsRejected, StartBegan, StartRecorded, HostChecked, MountReceived,
                 StateLocked, ResumeFailed, MountResumed, MountCreated, StartSucceeded, StartFailed,
                 ServingBegan, ShutdownBegan, RequestsDrained, MountClosed, IpcClosed, ShutdownDone,
                 SuccessorExited, StopRequested, StartTimedOut, MountTimedOut, ShutdownAborted>;

// --- Effects ---

enum class Action : std::uint8_t {
    ArmStartTimer,
    CancelStartTimer,  ///< waits for the effects of a timeout that has occurred
    ArmMountTimer,     ///< replaces a running one
    CancelMountTimer,
    RecordStart,
    BackOff,
    BackOffFailingNfsCalls,  ///< as BackOff, and local NFS mounts get errors meanwhile
    ResetBackoff,
    RequestMount,           ///< copy it from the running daemon, and ask that daemon to stop
    FailWaitingRequests,    ///< on the mount and on the IPC socket
    FailWaitingIpcClients,  ///< the inherited mount has been aborted, so nothing else waits
    AbortInheritedMount,
    CloseInheritedDescriptors,
    StoreMount,  ///< in systemd's descriptor store
    StoreBinary,
    DiscardIpcSocket,
    StopSession,
    SuspendSession,  ///< as StopSession, but requests keep waiting for the next process
    FinishRequests,  ///< those that complete soon; the next process gets the others
    Unmount,
    ReleaseMount,  ///< close it without unmounting
    DetachMount,   ///< without waiting for anything
    AbortStart,    ///< exit at once
    ExitByForce,
    ExecutePreviousBinary,  ///< returns only if it fails
    UncountStart,           ///< so that this start does not make the fallback due
    AwaitSuccessor,
    ExecuteOwnBinary,
};

struct Effect {
    Action action{};
    Duration time{};  ///< for the timers and the backoff

    friend bool operator==(const Effect&, const Effect&) = default;
};

/// In the order of execution. Does not allocate: a process must be able to stop without memory.
class Effects {
public:
    void add(Action action, Duration time = {}) { effects_.at(size_++) = {action, time}; }
    std::span<const Effect> list() const { return {effects_.data(), size_}; }

private:
    std::array<Effect, 4> effects_{};
    std::size_t size_ = 0;
};

/// An event that comes too late, such as a timeout after a successful start, has no effects.
/// Threads: one at a time.
class Machine {
public:
    Machine(Inheritance inheritance, Timeouts timeouts);

    Effects step(const Event& event);

    /// Whether a mount of an earlier process is waiting for this start.
    bool inherits_mount() const { return inherits_mount_; }
    /// Whether this process continues the mount of an earlier one.
    bool resumed_mount() const { return mount_ == Mount::Resumed; }
    /// Whether the mount, and with it the PID file and the IPC socket, outlives this process.
    bool keeps_mount() const { return keeps_mount_; }

private:
    enum class Stage : std::uint8_t { Starting, Running, Stopping, Failing };
    enum class Mount : std::uint8_t { None, Resumed, Created };

    Effects on(Launched event) const;
    Effects on(OptionsRejected event) const;
    Effects on(StartBegan event);
    Effects on(StartRecorded event) const;
    Effects on(HostChecked event) const;
    Effects on(MountReceived event);
    Effects on(StateLocked event) const;
    Effects on(ResumeFailed event);
    Effects on(MountResumed event);
    Effects on(MountCreated event);
    Effects on(StartSucceeded event);
    Effects on(StartFailed event);
    Effects on(ServingBegan event) const;
    Effects on(ShutdownBegan event);
    Effects on(RequestsDrained event) const;
    Effects on(MountClosed event);
    Effects on(IpcClosed event) const;
    Effects on(ShutdownDone event) const;
    Effects on(SuccessorExited event) const;
    Effects on(StopRequested event);
    Effects on(StartTimedOut event);
    Effects on(MountTimedOut event) const;
    Effects on(ShutdownAborted event) const;

    /// Whether another binary or process serves if this start fails.
    bool has_alternative() const { return take_over_ || fallback_ != Fallback::None; }

    Timeouts timeouts_;
    bool supervised_;
    Fallback fallback_;
    bool inherits_mount_;
    bool take_over_ = false;
    Duration mount_time_left_{};
    Stage stage_ = Stage::Starting;
    Mount mount_ = Mount::None;
    bool keeps_mount_ = false;
    bool has_successor_ = false;
};

}  // namespace cfsgate::gateway::daemon::handover
