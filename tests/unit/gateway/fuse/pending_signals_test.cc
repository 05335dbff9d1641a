// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/pending_signals.h"

#include <csignal>
#include <cstdint>
#include <iomanip>
#include <limits>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

#include "tests/unit/gateway/fuse/signaled_process.h"

namespace cfsgate::gateway::fuse {
namespace {

/// One signal number for each mask of /proc/TID/status; 0 for an empty mask.
struct SignalMasks {
    int thread = 0;
    int process = 0;
    int blocked = 0;
    int ignored = 0;
    int caught = 0;
};

std::string mask_line(const char* field, int signal) {
    std::ostringstream line;
    line << field << ":\t" << std::hex << std::setw(16) << std::setfill('0')
         << (signal == 0 ? 0 : std::uint64_t{1} << (signal - 1)) << "\n";
    return line.str();
}

bool stops(const SignalMasks& masks) {
    return shows_stop_signal(
        "Name:\tperl\n" + mask_line("SigPnd", masks.thread) + mask_line("ShdPnd", masks.process) +
        mask_line("SigBlk", masks.blocked) + mask_line("SigIgn", masks.ignored) +
        mask_line("SigCgt", masks.caught));
}

TEST(PendingSignalsTest, StopSignalsCountUnlessBlockedOrIgnored) {
    for (const int signal : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGALRM}) {
        SCOPED_TRACE(signal);
        EXPECT_TRUE(stops({.thread = signal, .caught = signal}));
        EXPECT_TRUE(stops({.process = signal, .caught = signal}));
        EXPECT_FALSE(stops({.process = signal, .blocked = signal}));
        EXPECT_FALSE(stops({.process = signal, .ignored = signal}));
    }
    EXPECT_TRUE(stops({.thread = SIGKILL, .process = SIGCHLD}));
}

TEST(PendingSignalsTest, OtherSignalsCountOnlyIfTheyTerminateTheProcess) {
    for (const int signal : {SIGUSR1, SIGPIPE, SIGPROF, SIGXCPU, SIGRTMAX}) {
        EXPECT_TRUE(stops({.process = signal})) << signal;
        EXPECT_FALSE(stops({.process = signal, .caught = signal})) << signal;
    }
    for (const int signal : {SIGCHLD, SIGURG, SIGWINCH, SIGCONT, SIGSTOP, SIGTSTP}) {
        EXPECT_FALSE(stops({.process = signal})) << signal;
    }
}

TEST(PendingSignalsTest, ReadsTheMasksOfARealProcess) {
    EXPECT_TRUE(has_stop_signal(SignaledProcess(SIGTERM).pid()));
    EXPECT_FALSE(has_stop_signal(SignaledProcess(SIGCHLD).pid()));
}

TEST(PendingSignalsTest, AnUnknownCallerIsNotInterrupted) {
    EXPECT_FALSE(has_stop_signal(0));
    EXPECT_FALSE(has_stop_signal(std::numeric_limits<pid_t>::max()));
    EXPECT_FALSE(shows_stop_signal("Name:\tperl\n" + mask_line("SigPnd", SIGKILL)));
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
