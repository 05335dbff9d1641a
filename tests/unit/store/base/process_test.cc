// SPDX-License-Identifier: Apache-2.0
#include "store/base/process.h"

#include <fcntl.h>
#include <pthread.h>

#include <csignal>

#include <gtest/gtest.h>

namespace cfsgate {
namespace {

/// The exit code of a shell script, or -1.
int script_exit_code(const std::string& script, const ProcessOptions& options) {
    const auto done = read_program({"sh", "-c", script}, std::chrono::seconds(60), {}, options);
    return done ? done->code : -1;
}

TEST(ProcessTest, CapturesOutputAndTheExitCode) {
    const std::string input(200'000, 'x');  // more than a pipe holds
    const auto done = read_program({"sh", "-c", "cat; echo problem >&2; exit 3"},
                                   std::chrono::seconds(60), input);
    ASSERT_TRUE(done);
    EXPECT_EQ(done->code, 3);
    EXPECT_EQ(done->output, input);
    EXPECT_EQ(done->errors, "problem\n");
}

TEST(ProcessTest, AMissingProgramIsAnError) {
    const auto child = ChildProcess::start({"/no/such/program"}, {});
    ASSERT_FALSE(child);
    EXPECT_EQ(child.error().code, Errno::NotFound);
}

TEST(ProcessTest, AProcessThatMissesItsDeadlineIsTerminated) {
    auto child = ChildProcess::start({"sleep", "600"}, {.reset_signals = true});
    ASSERT_TRUE(child);
    const auto finished = child->finish_within(std::chrono::seconds(0));
    ASSERT_FALSE(finished);
    EXPECT_EQ(finished.error().code, Errno::TimedOut);
    EXPECT_GT(child->wait().value_or(0), 128);
}

TEST(ProcessTest, SignalsAreUnblockedOnlyOnRequest) {
    sigset_t blocked;
    sigset_t previous;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGUSR2);
    ASSERT_EQ(::pthread_sigmask(SIG_BLOCK, &blocked, &previous), 0);
    const std::vector<std::string> has_none_blocked{"grep", "-q", "^SigBlk:.0*$",
                                                    "/proc/self/status"};
    const auto inherited = read_program(has_none_blocked, std::chrono::seconds(60));
    const auto reset =
        read_program(has_none_blocked, std::chrono::seconds(60), {}, {.reset_signals = true});
    ASSERT_EQ(::pthread_sigmask(SIG_SETMASK, &previous, nullptr), 0);
    ASSERT_TRUE(inherited && reset);
    EXPECT_EQ(inherited->code, 1);
    EXPECT_EQ(reset->code, 0);
}

TEST(ProcessTest, DescriptorsAreClosedOnlyOnRequest) {
    const UniqueFd inheritable(::open("/dev/null", O_RDONLY));
    const std::string script = "test -e /proc/self/fd/" + std::to_string(inheritable.get());
    EXPECT_EQ(script_exit_code(script, {}), 0);
    EXPECT_EQ(script_exit_code(script, {.close_descriptors = true}), 1);
}

}  // namespace
}  // namespace cfsgate
