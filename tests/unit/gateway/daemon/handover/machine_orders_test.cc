// SPDX-License-Identifier: Apache-2.0
// Runs the machine through every life of a process: each inheritance, each step at which the start
// can fail, and each interleaving with signals and timeouts. The checks know only events and effects.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "gateway/daemon/handover/machine.h"

namespace cfsgate::gateway::daemon::handover {
namespace {

/// What the main thread does next.
enum class NextStep : std::uint8_t {
    Begin,
    CheckHost,
    Lock,
    Resume,
    Create,
    EndStart,
    Serve,
    Shutdown,
    Drain,
    CloseIpc,
    Finish,
    Exited
};

/// A process as the driver and the kernel see it.
struct SimulatedProcess {
    SimulatedProcess(Inheritance inherited, bool takes_over)
        : inheritance(inherited),
          take_over(takes_over),
          machine(inherited, {}),
          holds_inherited_mount(inherited.mount) {}

    Inheritance inheritance;
    bool take_over;
    Machine machine;
    NextStep next = NextStep::Begin;
    std::string trace;  ///< the indexes of the events, for a failure message
    std::set<Action> done;

    bool holds_inherited_mount;
    bool has_session = false;
    bool created = false;
    bool start_timer = false;
    bool mount_timer = false;
    bool succeeded = false;
    bool failed = false;
    std::optional<StopRequested> signal;
    bool signal_reached_session = false;  ///< it came between the mount and the shutdown

    bool did(Action action) const { return done.contains(action); }
    bool timed_out() const {
        return did(Action::FailWaitingRequests) || did(Action::FailWaitingIpcClients);
    }
    bool has_alternative() const { return take_over || inheritance.fallback != Fallback::None; }
    bool has_successor() const {
        return signal_reached_session && signal.value_or(StopRequested{}).successor &&
               !inheritance.supervised;
    }
    /// Whether systemd or another process will continue the mount.
    bool is_restarting() const {
        return signal_reached_session && signal.value_or(StopRequested{}).restart &&
               (inheritance.supervised || has_successor());
    }
    bool must_keep_mount() const { return failed ? !created : is_restarting(); }
};

/// Whether the effect is safe in this state.
bool is_allowed(const SimulatedProcess& process, Action action) {
    using enum Action;
    switch (action) {
        case ArmStartTimer:
        case AbortStart: return process.has_alternative() && !process.succeeded;
        case RecordStart: return process.inheritance.supervised && !process.has_alternative();
        case FailWaitingRequests: return !process.succeeded && process.holds_inherited_mount;
        case FailWaitingIpcClients: return !process.succeeded && !process.holds_inherited_mount;
        case StoreMount: return process.created;
        case StoreBinary: return process.succeeded;
        case StopSession: return process.has_session && !process.is_restarting();
        case SuspendSession: return process.has_session && process.is_restarting();
        case FinishRequests:
        case ReleaseMount: return process.has_session && process.must_keep_mount();
        case Unmount:
        case DetachMount: return process.has_session && !process.must_keep_mount();
        case CloseInheritedDescriptors: return process.succeeded && !process.mount_timer;
        case DiscardIpcSocket:
            return !process.must_keep_mount() || !process.mount_timer ||
                   !process.holds_inherited_mount;
        case ExecutePreviousBinary:
            return process.failed && !process.signal && !process.has_session;
        case UncountStart: return process.failed && process.signal;
        case AwaitSuccessor:
        case ExecuteOwnBinary: return process.has_successor() && !process.has_session;
        default: return true;
    }
}

class HandoverOrdersTest : public testing::Test {
protected:
    void explore(const SimulatedProcess& first) {
        pending_.push_back(first);
        while (!pending_.empty() && !HasFailure()) {
            const SimulatedProcess process = std::move(pending_.back());
            pending_.pop_back();
            if (process.next == NextStep::Exited) {
                ++lives_;
                seen_.insert(process.done.begin(), process.done.end());
                continue;
            }
            EXPECT_TRUE(process.next == NextStep::Begin || !process.holds_inherited_mount ||
                        process.mount_timer)
                << "requests could wait forever:" << process.trace;
            branch_main_thread(process);
            if (process.next != NextStep::Begin) branch_other_threads(process);
        }
    }

    std::size_t lives() const { return lives_; }
    std::size_t actions_seen() const { return seen_.size(); }

private:
    /// Delivers the event, and the answers to its effects.
    static void deliver(SimulatedProcess& process, const Event& first) {
        std::optional<Event> event = first;
        while (event) {
            process.trace += " " + std::to_string(event->index());
            const Effects effects = process.machine.step(*event);
            event.reset();
            for (const Effect& effect : effects.list()) {
                EXPECT_TRUE(is_allowed(process, effect.action))
                    << "action " << static_cast<int>(effect.action) << " after events"
                    << process.trace;
                process.done.insert(effect.action);
                if (const auto answer = execute(process, effect.action)) event = answer;
            }
        }
    }

    static std::optional<Event> execute(SimulatedProcess& process, Action action) {
        using enum Action;
        switch (action) {
            case ArmStartTimer: process.start_timer = true; return {};
            case CancelStartTimer: process.start_timer = false; return {};
            case ArmMountTimer: process.mount_timer = true; return {};
            case CancelMountTimer: process.mount_timer = false; return {};
            case RecordStart:
                return StartRecorded{process.inheritance.mount ? std::chrono::seconds(0)
                                                               : kMountTimeout};
            case RequestMount: process.holds_inherited_mount = true; return MountReceived{};
            case AbortInheritedMount:
            case CloseInheritedDescriptors: process.holds_inherited_mount = false; return {};
            case Unmount:
            case ReleaseMount: process.has_session = false; return MountClosed{};
            case AwaitSuccessor: return SuccessorExited{};
            default: return {};
        }
    }

    void follow(SimulatedProcess process, const Event& event, NextStep next) {
        deliver(process, event);
        process.next = next;
        pending_.push_back(std::move(process));
    }

    void branch_main_thread(SimulatedProcess process) {
        if (process.next <= NextStep::EndStart) {
            SimulatedProcess failing = process;
            if (failing.next == NextStep::Begin)
                failing.holds_inherited_mount = false;  // no timer yet
            failing.failed = true;
            follow(failing, StartFailed{}, NextStep::Shutdown);
        }
        switch (process.next) {
            case NextStep::Begin:
                return follow(process, StartBegan{.take_over = process.take_over},
                              NextStep::CheckHost);
            case NextStep::CheckHost: return follow(process, HostChecked{}, NextStep::Lock);
            case NextStep::Lock:
                EXPECT_EQ(process.machine.inherits_mount(), process.holds_inherited_mount);
                return follow(process, StateLocked{},
                              process.holds_inherited_mount ? NextStep::Resume : NextStep::Create);
            case NextStep::Resume: return branch_resume(process);
            case NextStep::Create:
                process.has_session = process.created = true;
                return follow(process, MountCreated{}, NextStep::EndStart);
            case NextStep::EndStart:
                EXPECT_EQ(process.did(Action::ArmStartTimer), process.has_alternative());
                if (process.signal) return;  // The start notices the signal, and fails.
                process.succeeded = true;
                return follow(process, StartSucceeded{}, NextStep::Serve);
            case NextStep::Serve: return follow(process, ServingBegan{}, NextStep::Shutdown);
            case NextStep::Shutdown: return follow(process, ShutdownBegan{}, NextStep::Drain);
            case NextStep::Drain: return follow(process, RequestsDrained{}, NextStep::CloseIpc);
            case NextStep::CloseIpc: return follow(process, IpcClosed{}, NextStep::Finish);
            case NextStep::Finish:
                follow(process, ShutdownDone{.signalled = process.signal.has_value()},
                       NextStep::Exited);
                return check_exit(pending_.back());
            case NextStep::Exited: return;
        }
    }

    void branch_resume(SimulatedProcess process) {
        for (const bool permanent : {false, true}) {
            SimulatedProcess failing = process;
            deliver(failing, ResumeFailed{.permanent = permanent});
            const bool stays = process.has_alternative() && !permanent;
            EXPECT_EQ(failing.holds_inherited_mount, stays) << failing.trace;
            failing.failed = stays;
            failing.next = NextStep::Create;
            stays ? follow(failing, StartFailed{}, NextStep::Shutdown)
                  : pending_.push_back(failing);
        }
        process.has_session = true;
        follow(process, MountResumed{}, NextStep::EndStart);
    }

    void branch_other_threads(const SimulatedProcess& process) {
        if (!process.signal) {
            branch_signal(process, {});
            branch_signal(process, {.restart = true});
            branch_signal(process, {.restart = true, .successor = true});
        }
        // A timer can fire just before it is cancelled, and deliver its event afterwards.
        if (process.did(Action::ArmStartTimer)) {
            SimulatedProcess late = process;
            late.failed = late.failed || late.start_timer;
            deliver(late, StartTimedOut{});
            EXPECT_EQ(late.did(Action::AbortStart), process.start_timer) << late.trace;
            if (process.start_timer) end_by_force(late);
        }
        if (process.did(Action::ArmMountTimer) && !process.timed_out()) {
            SimulatedProcess late = process;
            deliver(late, MountTimedOut{});
            EXPECT_EQ(late.timed_out(), process.mount_timer) << late.trace;
            if (late.timed_out()) pending_.push_back(late);
        }
        if (process.signal || process.next > NextStep::Shutdown) {
            SimulatedProcess stalled = process;
            deliver(stalled, ShutdownAborted{});
            EXPECT_TRUE(stalled.did(Action::ExitByForce)) << stalled.trace;
            end_by_force(stalled);
        }
    }

    void branch_signal(SimulatedProcess process, StopRequested signal) {
        process.signal = signal;
        process.signal_reached_session =
            process.has_session && !process.failed && process.next <= NextStep::Shutdown;
        deliver(process, signal);
        EXPECT_EQ(process.did(Action::StopSession) || process.did(Action::SuspendSession),
                  process.signal_reached_session)
            << process.trace;
        pending_.push_back(std::move(process));
    }

    void end_by_force(SimulatedProcess process) {
        EXPECT_EQ(process.did(Action::DetachMount),
                  process.has_session && !process.must_keep_mount())
            << process.trace;
        process.next = NextStep::Exited;
        pending_.push_back(std::move(process));
    }

    static void check_exit(const SimulatedProcess& process) {
        SCOPED_TRACE("events" + process.trace);
        const bool falls_back = process.failed && process.inheritance.fallback != Fallback::None;
        const bool supervised = process.inheritance.supervised;
        EXPECT_FALSE(process.has_session || process.start_timer || process.mount_timer);
        EXPECT_EQ(process.machine.keeps_mount(), process.must_keep_mount());
        EXPECT_EQ(process.did(Action::FinishRequests), process.did(Action::ReleaseMount));
        EXPECT_EQ(process.did(Action::ExecutePreviousBinary), falls_back && !process.signal);
        EXPECT_EQ(process.did(Action::UncountStart), falls_back && process.signal);
        EXPECT_EQ(process.did(Action::AwaitSuccessor), process.has_successor());
        EXPECT_EQ(process.did(Action::ResetBackoff), process.succeeded || process.signal);
        EXPECT_EQ(process.did(Action::StoreMount), supervised && process.created);
        EXPECT_EQ(process.did(Action::StoreBinary), supervised && process.succeeded);
        EXPECT_TRUE(process.must_keep_mount() || process.did(Action::DiscardIpcSocket));
    }

    std::vector<SimulatedProcess> pending_;
    std::set<Action> seen_;
    std::size_t lives_ = 0;
};

TEST_F(HandoverOrdersTest, EveryOrderOfEventsKeepsTheInvariants) {
    for (const Fallback fallback : {Fallback::None, Fallback::Available, Fallback::Due}) {
        for (const bool supervised : {false, true}) {
            for (const bool mount : {false, true}) {
                explore({{supervised, mount, fallback}, false});
                explore({{supervised, mount, fallback}, true});
            }
        }
    }
    EXPECT_EQ(actions_seen(), static_cast<std::size_t>(Action::ExecuteOwnBinary) + 1);
    RecordProperty("orders", std::to_string(lives()));
}

}  // namespace
}  // namespace cfsgate::gateway::daemon::handover
