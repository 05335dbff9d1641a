// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/interruption.h"

#include <atomic>
#include <csignal>

namespace cfsgate::clients::interruption {
namespace {

std::atomic<bool> got_sigterm = false;
std::atomic<bool> is_interruptible = true;

}  // namespace

void defer() {
    struct sigaction action{};
    action.sa_handler = [](int) { got_sigterm = true; };
    ::sigaction(SIGTERM, &action, nullptr);
    // A terminal also sends these to the programs of a step, which inherit the signal mask.
    sigset_t held;
    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGHUP);
    ::pthread_sigmask(SIG_BLOCK, &held, nullptr);
    // The change must finish even if the reader of the output exits.
    std::signal(SIGPIPE, SIG_IGN);
}

void allow(bool is_allowed) { is_interruptible = is_allowed; }

bool is_requested() {
    if (!is_interruptible) return false;
    sigset_t pending;
    sigemptyset(&pending);
    ::sigpending(&pending);
    return got_sigterm || sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGHUP) == 1;
}

}  // namespace cfsgate::clients::interruption
