// SPDX-License-Identifier: Apache-2.0
// Finds out who a caller is, beyond its user id, so that the history can tell who has made a change. On
// these hosts nearly everything runs as root. So the program is told, the user who had logged in, and the user
// for whom a task of the management stack runs.
//
// It also marks which changes form one operation. A task is one. For any other process,
// operation_marks.h decides, and needs to know whether it is a *command*: a process that is neither a
// shell nor a service, with its threads and with its forks that have not called exec.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "gateway/file_system/operation_marks.h"
#include "gateway/file_system/process_texts.h"
#include "gateway/file_system/types.h"
#include "store/base/mutex.h"
#include "store/base/unique_fd.h"
#include "store/model/operation.h"
#include "store/model/origin.h"

namespace cfsgate::gateway {

/// Remembers the last processes, since a program makes many changes. Threads: any.
class Origins {
public:
    static constexpr std::size_t kRememberedMax = 64;
    static constexpr std::chrono::milliseconds kPatience{100};

    /// `proc`, `patience`: for tests.
    explicit Origins(std::string proc = "/proc", std::chrono::milliseconds patience = kPatience);

    /// Fields stay empty for a process that has ended, or is in a PID namespace that this one does not see.
    /// `change`: what it asks for. Opening a file for writing is a WriteFile.
    store::Origin of(const Caller& caller, const Operation* change = nullptr)
        CFSGATE_EXCLUDES(mutex_);

    OperationMarks& marks() const { return *marks_; }

private:
    struct Process {
        pid_t pid = 0;
        /// Open on its /proc/PID/comm, which cannot be read any more once that process has ended.
        UniqueFd name_file;
        std::string name;  ///< as that file had it
        store::Origin origin;
        bool is_whole = true;  ///< nothing was given up
        bool is_command = false;
    };

    static std::string name_now(const Process& process);
    std::shared_ptr<const Process> known(pid_t pid) CFSGATE_EXCLUDES(mutex_);
    void remember(std::shared_ptr<const Process> process) CFSGATE_EXCLUDES(mutex_);
    Process look_at(pid_t pid);

    const std::string proc_;
    const std::string boot_;
    ProcessTexts texts_;
    Mutex mutex_;
    /// The last one first.
    std::list<std::shared_ptr<const Process>> processes_ CFSGATE_GUARDED_BY(mutex_);
    const std::shared_ptr<OperationMarks> marks_;
};

}  // namespace cfsgate::gateway
