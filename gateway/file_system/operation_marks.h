// SPDX-License-Identifier: Apache-2.0
// Decides which calls of a process outside a task share an operation mark, and so form one edit.
//
// Shells and services do unrelated things in quick succession, so each call and each open file gets a
// mark of its own. There are two exceptions.
//
// The changes of a *command* (see origins.h) share a mark until it idles or writes a file again, so
// each save of an editor has its own. A command does not idle while it waits for this daemon.
//
// Proxmox VE requests the tree's version over IPC directly after it has locked a guest. A process's
// *span* runs from one such request to the next. Within it, the saves of guest configurations and of
// the built-in IPAM share a mark. Other files are not covered: an API worker also sends the request
// when an HTTP header arrives, and can then handle several bodies without sending another one.
//
// Nothing here is stored. A restart of the daemon ends all spans and commands, which splits their edits.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "store/base/mutex.h"
#include "store/model/operation.h"
#include "store/model/origin.h"

namespace cfsgate::gateway {

/// Threads: any. The completions that it has made keep it alive.
class OperationMarks : public std::enable_shared_from_this<OperationMarks> {
public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr std::size_t kSpansMax = 1024;

    struct Writer {
        pid_t pid = 0;
        bool is_command = false;
    };

    /// `first_operation` must be far from the numbers that earlier daemons have used.
    explicit OperationMarks(std::uint64_t first_operation,
                            std::function<Time()> clock = std::chrono::steady_clock::now)
        : clock_(std::move(clock)), next_operation_(first_operation) {}

    /// Replaces the mark of the process in `origin` with that of this call. A task keeps its mark.
    /// `change` is null if the call changes nothing.
    void mark_call(const Writer& writer, const Operation* change, store::Origin& origin)
        CFSGATE_EXCLUDES(mutex_);

    void note_version_request(pid_t pid) CFSGATE_EXCLUDES(mutex_);
    /// An API worker logs "update VM ID:" with the web user after it has locked the guest. The rest of
    /// its span is then known to be one whole request of that user.
    void note_log_entry(pid_t pid, std::string_view user, std::string_view message)
        CFSGATE_EXCLUDES(mutex_);

    /// Returns a completion that calls `done`. Until then, the command with this
    /// OperationMark::process does not idle.
    template <class T>
    std::function<void(T)> until_reply(std::uint64_t process, std::function<void(T)> done) {
        auto wait = begin_wait(process);
        if (!wait) return done;
        return [wait = std::move(wait), done = std::move(done)](T result) mutable {
            wait.reset();
            done(std::move(result));
        };
    }

private:
    struct CommandRun {
        store::OperationMark mark;
        Time idle_since;  ///< its last change, plus the time that it has waited for replies since
        std::set<std::string> written = {};
        std::size_t waiting_calls = 0;
        Time waiting_since = {};

        bool has_ended(Time now) const;
    };

    struct Announcement {
        std::string user;
        std::uint64_t operation = 0;
    };

    struct Span {
        std::uint32_t began = 0;  ///< in seconds since 1970
        Time last;                ///< its beginning or its last covered save
        /// Proxmox VE also requests the version after taking a cluster-wide lock, in the middle of an
        /// operation. Whether a lock is held says nothing, because the HA services keep theirs.
        bool skips_request = false;
        std::optional<store::OperationMark> mark = {};  ///< of its first covered save
        std::optional<Announcement> announcement = {};
    };

    Span& begin_span(pid_t pid) CFSGATE_REQUIRES(mutex_);
    /// Null unless this process has an open span. `process` is the mark of the process itself.
    Span* span_of(pid_t pid, const store::OperationMark& process) CFSGATE_REQUIRES(mutex_);
    /// Returns the command's mark, which is `mark` if this change starts or restarts it.
    store::OperationMark continue_command(const Operation& change, const store::OperationMark& mark,
                                          bool may_restart) CFSGATE_REQUIRES(mutex_);
    /// The wait lasts as long as the result. Null unless the process is a command in progress.
    std::shared_ptr<void> begin_wait(std::uint64_t process) CFSGATE_EXCLUDES(mutex_);
    void end_wait(CommandRun& run) CFSGATE_EXCLUDES(mutex_);

    const std::function<Time()> clock_;
    Mutex mutex_;
    std::uint64_t next_operation_ CFSGATE_GUARDED_BY(mutex_);
    std::map<pid_t, Span> spans_ CFSGATE_GUARDED_BY(mutex_);
    /// By process. An entry stays while it has waiting calls.
    std::map<std::uint64_t, CommandRun> commands_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway
