// SPDX-License-Identifier: Apache-2.0
// While the tree has an invitation that holds, every member of the cluster answers the host that is invited. The
// program `cfsgate-invite` does it; the daemon runs it for that time alone.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <ctime>
#include <optional>
#include <string>

#include "store/base/log.h"
#include "store/base/process.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// The program beside this one, or where packages put it.
std::string find_invite_program();

/// Whether an invitation holds at this moment.
Result<bool> has_invitation(const store::ReadView& tree, std::time_t now);

/// Owns "invitations", which looks at the tree after each change, and the program's process.
class InviteListener {
public:
    struct Options {
        std::string program;
        std::string node;       ///< this one
        std::string place;      ///< where it answers: "192.0.2.1:8010"
        std::string directory;  ///< the store's
    };

    /// Borrows the store.
    InviteListener(const store::Store& store, Options options, Logger log);
    ~InviteListener();

private:
    /// The program reads nothing: it ends when `input` is closed, also by the daemon's death.
    struct Process {
        ChildProcess child;
        UniqueFd input;
        UniqueFd errors;  ///< what it prints; a file in memory
    };

    DirectoryWorker::Next look();
    /// The version of this node's certificate if the program is to run. It reads the certificate once.
    Result<std::optional<Version>> wanted_certificate() const;
    void start();
    Result<Process> spawn() const;
    void stop();
    void note_end(int exit_code);

    const store::Store& store_;
    const Options options_;
    Logger log_;
    std::optional<Process> process_;
    std::optional<Version> certificate_;  ///< with which the process runs
    std::chrono::steady_clock::time_point next_start_;
    std::string last_errors_;
    DirectoryWorker worker_;  ///< last: its thread uses all others
};

}  // namespace cfsgate::gateway::daemon
