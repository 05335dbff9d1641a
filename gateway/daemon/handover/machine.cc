// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/machine.h"

#include <algorithm>

namespace cfsgate::gateway::daemon::handover {
namespace {

Effects effect_if(bool condition, Action action, Duration time = {}) {
    Effects effects;
    if (condition) effects.add(action, time);
    return effects;
}

}  // namespace

Machine::Machine(Inheritance inheritance, Timeouts timeouts)
    : timeouts_(timeouts),
      supervised_(inheritance.supervised),
      fallback_(inheritance.fallback),
      inherits_mount_(inheritance.mount) {}

Effects Machine::step(const Event& event) {
    return std::visit([this](auto alternative) { return on(alternative); }, event);
}

// --- Startup ---

Effects Machine::on(Launched /*event*/) const {
    return effect_if(fallback_ == Fallback::Due, Action::ExecutePreviousBinary);
}

Effects Machine::on(OptionsRejected /*event*/) const {
    return effect_if(fallback_ != Fallback::None, Action::ExecutePreviousBinary);
}

Effects Machine::on(StartBegan event) {
    take_over_ = event.take_over;
    Effects effects;
    if (has_alternative() && !take_over_) effects.add(Action::ArmStartTimer, timeouts_.start);
    if (inherits_mount_) {
        mount_time_left_ = std::max(timeouts_.mount - event.unserved_for, Duration::zero());
        effects.add(Action::ArmMountTimer, mount_time_left_);
    }
    // systemd retries a start indefinitely, which must not fill the log.
    if (supervised_ && !has_alternative()) effects.add(Action::RecordStart);
    return effects;
}

Effects Machine::on(StartRecorded event) const {
    const bool requests_wait = mount_time_left_ > Duration::zero();
    const auto limit = requests_wait ? kBackoffMaxWhileRequestsWait : kBackoffMax;
    // The kernel would let the calls of a hard NFS mount wait indefinitely.
    const Action action =
        event.failing_for < timeouts_.mount ? Action::BackOff : Action::BackOffFailingNfsCalls;
    return effect_if(true, action, std::min(event.failing_for / 2, limit));
}

Effects Machine::on(HostChecked /*event*/) const {
    return effect_if(take_over_, Action::RequestMount);
}

Effects Machine::on(MountReceived event) {
    inherits_mount_ = true;
    mount_time_left_ = std::max(timeouts_.mount - event.unserved_for, Duration::zero());
    return effect_if(true, Action::ArmMountTimer, mount_time_left_);
}

// The time that the running daemon needs to stop does not count against this start.
Effects Machine::on(StateLocked /*event*/) const {
    return effect_if(take_over_, Action::ArmStartTimer, timeouts_.start);
}

Effects Machine::on(ResumeFailed event) {
    if (has_alternative() && !event.permanent) return {};
    inherits_mount_ = false;
    return effect_if(true, Action::AbortInheritedMount);
}

Effects Machine::on(MountResumed /*event*/) {
    mount_ = Mount::Resumed;
    return {};
}

Effects Machine::on(MountCreated /*event*/) {
    mount_ = Mount::Created;
    return effect_if(supervised_, Action::StoreMount);
}

Effects Machine::on(StartSucceeded /*event*/) {
    stage_ = Stage::Running;
    inherits_mount_ = false;
    Effects effects;
    effects.add(Action::CancelStartTimer);
    effects.add(Action::CancelMountTimer);
    effects.add(Action::CloseInheritedDescriptors);
    effects.add(Action::ResetBackoff);
    return effects;
}

// An inherited mount is still held by systemd or by the previous process, and stays for the next
// start. Its timer keeps running.
Effects Machine::on(StartFailed /*event*/) {
    stage_ = Stage::Failing;
    keeps_mount_ = mount_ != Mount::Created;
    Effects effects;
    effects.add(Action::CancelStartTimer);
    // Only the mount timer limits how long IPC clients wait.
    if (!inherits_mount_) effects.add(Action::DiscardIpcSocket);
    return effects;
}

Effects Machine::on(ServingBegan /*event*/) const {
    return effect_if(supervised_, Action::StoreBinary);
}

// --- Shutdown ---

Effects Machine::on(ShutdownBegan /*event*/) {
    if (stage_ == Stage::Running) stage_ = Stage::Stopping;
    return effect_if(keeps_mount_ && mount_ != Mount::None, Action::FinishRequests);
}

Effects Machine::on(RequestsDrained /*event*/) const {
    return effect_if(mount_ != Mount::None, keeps_mount_ ? Action::ReleaseMount : Action::Unmount);
}

Effects Machine::on(MountClosed /*event*/) {
    mount_ = Mount::None;
    return {};
}

Effects Machine::on(IpcClosed /*event*/) const {
    return effect_if(!keeps_mount_, Action::DiscardIpcSocket);
}

Effects Machine::on(ShutdownDone event) const {
    Effects effects;
    if (event.signalled) effects.add(Action::ResetBackoff);
    if (stage_ == Stage::Failing && fallback_ != Fallback::None) {
        effects.add(event.signalled ? Action::UncountStart : Action::ExecutePreviousBinary);
    }
    if (has_successor_) effects.add(Action::AwaitSuccessor);
    effects.add(Action::CancelMountTimer);
    return effects;
}

Effects Machine::on(SuccessorExited /*event*/) const {
    return effect_if(has_successor_, Action::ExecuteOwnBinary);
}

// --- Signals and timeouts ---

// Without a mount there is no session to stop: the start notices the signal itself.
Effects Machine::on(StopRequested event) {
    if (mount_ == Mount::None || stage_ == Stage::Stopping || stage_ == Stage::Failing) return {};
    has_successor_ = event.restart && event.successor && !supervised_;
    keeps_mount_ = event.restart && (supervised_ || has_successor_ || event.over_nfs);
    return effect_if(true, keeps_mount_ ? Action::SuspendSession : Action::StopSession);
}

// If the start ends after this, its CancelStartTimer waits for the exit, so it reports no result.
Effects Machine::on(StartTimedOut /*event*/) {
    if (stage_ != Stage::Starting) return {};
    keeps_mount_ = mount_ != Mount::Created;
    Effects effects = effect_if(!keeps_mount_, Action::DetachMount);
    effects.add(Action::AbortStart);
    return effects;
}

Effects Machine::on(MountTimedOut /*event*/) const {
    return effect_if(stage_ == Stage::Starting || stage_ == Stage::Failing,
                     inherits_mount_ ? Action::FailWaitingRequests : Action::FailWaitingIpcClients);
}

Effects Machine::on(ShutdownAborted /*event*/) const {
    Effects effects = effect_if(mount_ != Mount::None && !keeps_mount_, Action::DetachMount);
    effects.add(Action::ExitByForce);
    return effects;
}

}  // namespace cfsgate::gateway::daemon::handover
