// SPDX-License-Identifier: Apache-2.0
// Finds out who a caller is, beyond its user id, so that the history can tell who has made a change. On
// these hosts nearly everything runs as root. So the program is told, the user who had logged in, and the user
// for whom a task of the management stack runs.
//
// It also marks which changes form one operation. A task is one, and so is a request that an API
// worker has announced. A *command* is a process with its threads and with its forks that have not
// called exec. Its changes share a mark until it idles or writes a file again, so each save of an
// editor has its own. Shells and services do unrelated things in quick succession, so only each of
// their calls and open files is known to be one operation.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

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

    /// An API worker logs "update VM ID:" with the web user before it changes a guest. The saves of
    /// that guest are then this user's operation, until the worker may have begun another request.
    void note_log_entry(pid_t pid, std::string_view user, std::string_view message)
        CFSGATE_EXCLUDES(mutex_);
    /// The worker logs after it has locked the guest, and asks for the tree's version when a request
    /// begins. Any such question after the log entry can therefore be that of the next request.
    void note_version_request(pid_t pid) CFSGATE_EXCLUDES(mutex_);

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

    struct Announcement {
        std::uint32_t vmid = 0;
        std::string user;
        std::uint64_t operation = 0;
        std::uint32_t time = 0;
    };

    struct CommandRun {
        store::OperationMark mark;
        std::chrono::steady_clock::time_point last;
        std::set<std::string> written;
    };

    void mark_call(const Process& process, const Operation* change, store::Origin& origin)
        CFSGATE_EXCLUDES(mutex_);
    void continue_command(const Operation& change, store::OperationMark& mark)
        CFSGATE_REQUIRES(mutex_);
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
    std::map<pid_t, Announcement> announcements_ CFSGATE_GUARDED_BY(mutex_);
    std::map<std::uint64_t, CommandRun> commands_ CFSGATE_GUARDED_BY(mutex_);  ///< by process
    std::atomic<bool> has_announcements_{false};
    /// Starts at a value that no earlier daemon has used.
    std::atomic<std::uint64_t> next_operation_;
};

}  // namespace cfsgate::gateway
