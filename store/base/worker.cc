// SPDX-License-Identifier: Apache-2.0
#include "store/base/worker.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "store/base/contain.h"

namespace cfsgate {

void Worker::start(const char* name, const char* what, std::function<void()> work) {
    thread_ = std::thread([this, what, work = std::move(work)] {
        while (await_work()) contain(what, work);
    });
    ::pthread_setname_np(thread_.native_handle(), name);
}

void Worker::repeat(const char* name, const char* what, std::function<Pause()> work) {
    start(name, what, [this, what, work = std::move(work)] {
        Pause next = std::chrono::seconds(1);
        do {
            next = contain(what, work).value_or(next);
        } while (pause_until_woken(next));
    });
    wake();
}

void Worker::wake() {
    const MutexLock lock(mutex_);
    waiting_ = true;
    changed_.notify_all();
}

bool Worker::await_work() {
    const MutexLock lock(mutex_);
    while (!waiting_ && !stopping_) changed_.wait(mutex_);
    waiting_ = false;
    return !stopping_;
}

bool Worker::pause(Pause time) {
    const auto end = std::chrono::steady_clock::now() + time;
    const MutexLock lock(mutex_);
    while (!stopping_ && changed_.wait_until(mutex_, end)) {
    }
    return !stopping_;
}

bool Worker::pause_until_woken(Pause time) {
    const auto end = std::chrono::steady_clock::now() + time;
    const MutexLock lock(mutex_);
    while (!stopping_ && !waiting_ && changed_.wait_until(mutex_, end)) {
    }
    waiting_ = false;
    return !stopping_;
}

void Worker::stop() {
    {
        const MutexLock lock(mutex_);
        stopping_ = true;
        changed_.notify_all();
    }
    if (thread_.joinable()) thread_.join();
}

void DirectoryWorker::repeat(const char* name, const char* what, const std::string& directory,
                             const std::vector<std::string>& written,
                             const std::function<Next()>& work) {
    inotify_.reset(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
    stopped_.reset(::eventfd(0, EFD_CLOEXEC));
    worker_.repeat(name, what, [=, this] {
        constexpr auto kNames = IN_CREATE | IN_DELETE | IN_MOVE | IN_MOVE_SELF | IN_ONESHOT;
        const int fd = inotify_.get();
        for (std::array<char, 4096> events{}; ::read(fd, events.data(), events.size()) > 0;)
            continue;
        bool sleeps = stopped_.valid() && ::inotify_add_watch(fd, directory.c_str(), kNames) >= 0;
        for (const std::string& path : written) {
            if (::inotify_add_watch(fd, path.c_str(), kNames | IN_MODIFY) < 0 && errno != ENOENT)
                sleeps = false;
        }
        const Next next = contain(what, work).value_or(Next{std::chrono::seconds(1)});
        std::array<pollfd, 2> ends{{{fd, POLLIN, 0}, {stopped_.get(), POLLIN, 0}}};
        const int limit = static_cast<int>(next.idle.count());
        const bool has_idled = sleeps && ::poll(ends.data(), ends.size(), limit) == 0;
        return has_idled ? next.pause - next.idle : next.pause;
    });
}

void DirectoryWorker::stop() {
    if (stopped_.valid()) ::eventfd_write(stopped_.get(), 1);
    worker_.stop();
}

}  // namespace cfsgate
