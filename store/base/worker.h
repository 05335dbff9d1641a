// SPDX-License-Identifier: Apache-2.0
// A thread for work that nobody should have to wait for.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "store/base/mutex.h"
#include "store/base/unique_fd.h"

namespace cfsgate {

/// Does its work each time that it is woken; calls of wake() that come before a turn begins share it.
/// An exception ends the turn, not the thread (contain.h). Threads: any, but start() and stop() belong to the
/// owner.
class Worker {
public:
    using Pause = std::chrono::steady_clock::duration;

    Worker() = default;
    ~Worker() { stop(); }
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;

    /// `name`: the thread's, at most 15 characters. `what` names the work in the log. Whoever has woken the
    /// worker before is not forgotten.
    void start(const char* name, const char* what, std::function<void()> work);
    /// In place of start(), for work that nobody asks for: it is done at once, and again and again after the
    /// pause that the last turn returned. After an exception that is the pause before it, or a second.
    /// wake() ends the pause.
    void repeat(const char* name, const char* what, std::function<Pause()> work);
    void wake() CFSGATE_EXCLUDES(mutex_);
    /// For the work itself: waits. False, and at once, if the worker has to stop.
    bool pause(Pause time) CFSGATE_EXCLUDES(mutex_);
    /// The same, and a wake() ends it; the next turn does not begin for that.
    bool pause_until_woken(Pause time) CFSGATE_EXCLUDES(mutex_);
    /// Returns when the turn under way has ended. There is none after it.
    void stop() CFSGATE_EXCLUDES(mutex_);

private:
    /// False: the worker has to stop.
    bool await_work() CFSGATE_EXCLUDES(mutex_);

    Mutex mutex_;
    CondVar changed_;
    bool waiting_ CFSGATE_GUARDED_BY(mutex_) = false;
    bool stopping_ CFSGATE_GUARDED_BY(mutex_) = false;
    std::thread thread_;
};

/// Repeated work that sleeps while its files do not change. Threads: the owner's.
///
/// inotify only shortens the sleep: the work must find out by itself what has changed. If a watch cannot
/// be set, the work is repeated after each pause, so a lack of inotify resources costs only CPU time.
/// Each watch fires once per turn, so writers pay for one event however much they write.
class DirectoryWorker {
public:
    /// When the next turn begins.
    struct Next {
        std::chrono::milliseconds pause;      ///< at the earliest, and this long after a change
        std::chrono::milliseconds idle = {};  ///< if nothing changes
    };

    ~DirectoryWorker() { stop(); }

    /// Like Worker::repeat(). A change is the creation, removal or renaming of `directory` or an entry
    /// in it, or a write to one of the paths in `written`, which can include `directory` for all its
    /// files. Changes during a turn count too.
    void repeat(const char* name, const char* what, const std::string& directory,
                const std::vector<std::string>& written, const std::function<Next()>& work);
    void stop();

private:
    UniqueFd inotify_;
    UniqueFd stopped_;  ///< readable after stop()
    Worker worker_;
};

}  // namespace cfsgate
