// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/stop_signals.h"

#include <unistd.h>

#include <csignal>
#include <future>

#include <gtest/gtest.h>

#include "gateway/net/user_groups.h"

namespace cfsgate::gateway::daemon {
namespace {

using std::chrono::milliseconds;

class StopSignalsTest : public ::testing::Test {
protected:
    /// StopSignals changes both permanently, and other tests share this process.
    StopSignalsTest() {
        ::pthread_sigmask(SIG_SETMASK, nullptr, &mask);
        ::sigaction(SIGPIPE, nullptr, &on_broken_pipe);
    }
    ~StopSignalsTest() override {
        ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
        ::sigaction(SIGPIPE, &on_broken_pipe, nullptr);
    }

    std::unique_ptr<StopSignals> start(milliseconds grace, milliseconds same_request) {
        StopSignals::Actions actions;
        actions.stop = [this](int signal) { stopped.set_value(signal); };
        actions.give_up = [this](const char* reason) {
            if (!given_up_once.exchange(true)) given_up.set_value(reason);
        };
        actions.grace = grace;
        actions.same_request = same_request;
        auto started = StopSignals::start(std::move(actions));
        EXPECT_TRUE(started);
        return std::move(*started);
    }

    sigset_t mask{};
    struct sigaction on_broken_pipe{};
    std::promise<int> stopped;
    std::promise<std::string> given_up;
    std::atomic<bool> given_up_once{false};
};

constexpr milliseconds kLong{60000};

TEST_F(StopSignalsTest, ASignalAsksForTheEnd) {
    for (const int signal : {SIGHUP, SIGINT, SIGTERM}) {
        stopped = {};
        const auto signals = start(kLong, kLong);
        EXPECT_FALSE(signals->requested());
        ::kill(::getpid(), signal);
        EXPECT_EQ(stopped.get_future().get(), signal);
        EXPECT_TRUE(signals->requested());
        EXPECT_FALSE(signals->sleep(kLong)) << "returns at once";
    }
    EXPECT_FALSE(given_up_once) << "an end in time is not forced";
}

TEST_F(StopSignalsTest, AnEndThatTakesTooLongIsForced) {
    const auto signals = start(milliseconds(20), kLong);
    ::kill(::getpid(), SIGTERM);
    EXPECT_NE(given_up.get_future().get().find("timed out"), std::string::npos);
}

TEST_F(StopSignalsTest, ASecondSignalForcesTheEnd) {
    const auto signals = start(kLong, milliseconds(0));
    ::kill(::getpid(), SIGTERM);
    stopped.get_future().get();
    ::kill(::getpid(), SIGTERM);
    EXPECT_NE(given_up.get_future().get().find("second"), std::string::npos);
}

TEST_F(StopSignalsTest, TheGraceTimeAlsoBoundsAnEndForOtherReasons) {
    const auto signals = start(milliseconds(20), kLong);
    signals->begin_end();
    given_up.get_future().get();
}

TEST_F(StopSignalsTest, ASignalDuringAnEndForOtherReasonsIsToldOf) {
    const auto quiet = start(kLong, kLong);
    quiet->begin_end();
    EXPECT_FALSE(quiet->finish());

    const auto signals = start(kLong, kLong);
    signals->begin_end();
    ::kill(::getpid(), SIGTERM);
    sigset_t left;
    do {
        ::sigpending(&left);
    } while (::sigismember(&left, SIGTERM) == 1);
    EXPECT_TRUE(signals->finish());
}

TEST_F(StopSignalsTest, SleepsWhenNobodyAsks) {
    const auto signals = start(kLong, kLong);
    EXPECT_TRUE(signals->sleep(milliseconds(1)));
}

TEST(GraceTimeTest, AUserDatabaseThatHangsLeavesMostOfIt) {
    // Each waits for it: NFS, then 9P.
    EXPECT_LE(2 * UserGroupsOptions{}.stop_max, StopSignals::Actions{}.grace / 4);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
