// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/machine.h"

#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::gateway::daemon::handover {
namespace {

using std::chrono::seconds;
using EffectList = std::vector<Effect>;

EffectList effects_of(Machine& machine, const Event& event) {
    const Effects effects = machine.step(event);
    return {effects.list().begin(), effects.list().end()};
}

EffectList back_off_after(Inheritance inheritance, Duration unserved_for, seconds failing_for) {
    Machine machine(inheritance, {});
    machine.step(StartBegan{.unserved_for = unserved_for});
    return effects_of(machine, StartRecorded{failing_for});
}

TEST(HandoverMachineTest, BackoffIsHalfTheTimeSinceTheFirstFailure) {
    const Inheritance systemd{.supervised = true};
    EXPECT_EQ(back_off_after(systemd, {}, seconds(1)), (EffectList{{Action::BackOff, seconds(0)}}));
    EXPECT_EQ(back_off_after(systemd, {}, seconds(8)), (EffectList{{Action::BackOff, seconds(4)}}));
    EXPECT_EQ(back_off_after(systemd, {}, seconds(100)),
              (EffectList{{Action::BackOffFailingNfsCalls, seconds(30)}}));
}

TEST(HandoverMachineTest, NfsCallsFailOnceStartsHaveFailedForTheMountTimeout) {
    const Inheritance systemd{.supervised = true};
    EXPECT_EQ(back_off_after(systemd, {}, kMountTimeout - seconds(1)).at(0).action,
              Action::BackOff);
    EXPECT_EQ(back_off_after(systemd, {}, kMountTimeout).at(0).action,
              Action::BackOffFailingNfsCalls);
}

TEST(HandoverMachineTest, AnAbortedMountDoesNotTimeOut) {
    Machine machine({.mount = true}, {});
    machine.step(StartBegan{});
    machine.step(ResumeFailed{.permanent = true});
    EXPECT_EQ(effects_of(machine, MountTimedOut{}), EffectList{{Action::FailWaitingIpcClients}});
}

TEST(HandoverMachineTest, BackoffIsShortWhileRequestsWait) {
    const Inheritance mounted{.supervised = true, .mount = true};
    EXPECT_EQ(back_off_after(mounted, seconds(19), seconds(18)),
              (EffectList{{Action::BackOff, seconds(1)}}));
    EXPECT_EQ(back_off_after(mounted, seconds(20), seconds(18)),
              (EffectList{{Action::BackOff, seconds(9)}}));
}

TEST(HandoverMachineTest, TheMountTimeoutSpansAllStarts) {
    Machine machine({.mount = true}, {});
    EXPECT_EQ(effects_of(machine, StartBegan{.unserved_for = seconds(15)}),
              (EffectList{{Action::ArmMountTimer, seconds(5)}}));
    Machine late({.mount = true}, {});
    EXPECT_EQ(effects_of(late, StartBegan{.unserved_for = seconds(99)}),
              (EffectList{{Action::ArmMountTimer, seconds(0)}}));
}

TEST(HandoverMachineTest, AStartWithAFallbackIsLimitedAndDoesNotBackOff) {
    Machine machine({.supervised = true, .fallback = Fallback::Available}, {});
    EXPECT_EQ(effects_of(machine, Launched{}), EffectList{});
    EXPECT_EQ(effects_of(machine, StartBegan{}),
              (EffectList{{Action::ArmStartTimer, kStartTimeout}}));
}

TEST(HandoverMachineTest, TakeOverIsLimitedOnlyOnceTheOldDaemonHasStopped) {
    Machine machine({}, {});
    EXPECT_EQ(effects_of(machine, StartBegan{.take_over = true}), EffectList{});
    EXPECT_EQ(effects_of(machine, HostChecked{}), EffectList{{Action::RequestMount}});
    EXPECT_EQ(effects_of(machine, MountReceived{}),
              (EffectList{{Action::ArmMountTimer, kMountTimeout}}));
    EXPECT_EQ(effects_of(machine, StateLocked{}),
              (EffectList{{Action::ArmStartTimer, kStartTimeout}}));
}

TEST(HandoverMachineTest, ThePreviousBinaryRunsAfterACrashOrRejectedOptions) {
    const EffectList execute{{Action::ExecutePreviousBinary}};
    Machine due({.supervised = true, .fallback = Fallback::Due}, {});
    EXPECT_EQ(effects_of(due, Launched{}), execute);
    Machine available({.supervised = true, .fallback = Fallback::Available}, {});
    EXPECT_EQ(effects_of(available, OptionsRejected{}), execute);
    Machine none({.supervised = true}, {});
    EXPECT_EQ(effects_of(none, OptionsRejected{}), EffectList{});
}

}  // namespace
}  // namespace cfsgate::gateway::daemon::handover
