// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "store/base/check.h"

namespace cfsgate::gateway::fuse {

/// A suspended child process with a pending signal, like a caller that waits for a FUSE reply.
class SignaledProcess {
public:
    explicit SignaledProcess(int signal) : pid_(::fork()) {
        CFSGATE_CHECK(pid_ >= 0);
        if (pid_ == 0) {
            const bool has_handler = std::signal(signal, [](int) {}) != SIG_ERR;
            ::_exit(has_handler ? ::raise(SIGSTOP) : 1);
        }
        int status = 0;
        CFSGATE_CHECK(::waitpid(pid_, &status, WUNTRACED) == pid_ && WIFSTOPPED(status));
        CFSGATE_CHECK(::kill(pid_, signal) == 0);
    }
    ~SignaledProcess() {
        ::kill(pid_, SIGKILL);
        ::waitpid(pid_, nullptr, 0);
    }
    SignaledProcess(const SignaledProcess&) = delete;
    SignaledProcess& operator=(const SignaledProcess&) = delete;

    pid_t pid() const { return pid_; }

private:
    pid_t pid_;
};

}  // namespace cfsgate::gateway::fuse
