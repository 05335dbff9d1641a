// SPDX-License-Identifier: Apache-2.0
#include "tests/bench/processor_times.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <stdexcept>
#include <utility>

namespace cfsgate::bench {
namespace {

double seconds_of(pid_t process) {
    clockid_t clock = 0;
    timespec time{};
    if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &time) != 0) {
        throw std::runtime_error("no such process: " + std::to_string(process));
    }
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

[[noreturn]] void fail(const std::string& what) {
    throw std::runtime_error(what + ": " + std::strerror(errno));
}

std::pair<UniqueFd, UniqueFd> make_pipe() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) fail("pipe");
    return {UniqueFd(ends[0]), UniqueFd(ends[1])};
}

/// Answers the child's questions until it ends.
[[noreturn]] void answer(pid_t child, const std::vector<pid_t>& processes,
                         const UniqueFd& questions, const UniqueFd& answers) {
    for (char question = 0; ::read(questions.get(), &question, 1) == 1;) {
        for (const pid_t process : processes) {
            const double seconds = seconds_of(process);
            if (::write(answers.get(), &seconds, sizeof seconds) < 0) fail("answer");
        }
    }
    int status = 0;
    if (::waitpid(child, &status, 0) != child) fail("waitpid");
    std::exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

}  // namespace

ProcessorTimes::ProcessorTimes(std::vector<pid_t> processes) : processes_(std::move(processes)) {
    read();
}

void ProcessorTimes::go_inside(const std::string& directory) {
    pid_t inside = 0;
    int length = 0;
    if (std::sscanf(directory.c_str(), "/proc/%d/root%n", &inside, &length) != 1 || length == 0) {
        return;
    }
    const std::string path = "/proc/" + std::to_string(inside) + "/ns/pid";
    const UniqueFd space(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!space.valid() || ::setns(space.get(), CLONE_NEWPID) != 0) fail(path);
    auto [questions, ask] = make_pipe();
    auto [answers, reply] = make_pipe();
    const pid_t child = ::fork();
    if (child < 0) fail("fork");
    if (child > 0) {
        ask.reset();
        answer(child, processes_, questions, reply);
    }
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    questions_ = std::move(ask);
    answers_ = std::move(answers);
}

std::vector<double> ProcessorTimes::read() const {
    std::vector<double> seconds;
    if (questions_.valid() && ::write(questions_.get(), "?", 1) != 1) fail("question");
    for (const pid_t process : processes_) {
        double found = 0;
        if (!questions_.valid()) {
            found = seconds_of(process);
        } else if (::read(answers_.get(), &found, sizeof found) != sizeof found) {
            fail("answer");
        }
        seconds.push_back(found);
    }
    return seconds;
}

}  // namespace cfsgate::bench
