// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/request_loop.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdlib>

namespace cfsgate::gateway::fuse {
namespace {

constexpr unsigned kTaking = 2;
/// Less than to wake a thread takes on many machines.
constexpr std::chrono::microseconds kLookForNext{10};
/// A request that takes longer than one or two of these waits for something.
constexpr std::chrono::milliseconds kBetweenLooks{5};
/// How often a thread that sleeps in the kernel is woken until it ends.
constexpr int kWakeMs = 20;

}  // namespace

/// Threads: that of the place, but for leave(), which "fuse-watch" calls too, and `seen`, which is of that one.
class RequestLoop::Place final : public RequestPlace {
public:
    explicit Place(RequestLoop& loop) : loop_(loop) {}
    void leave() override { loop_.give_up(*this); }

    std::atomic<bool> taken{true};
    std::atomic<std::uint64_t> begun{0};  ///< odd while a request is answered
    std::uint64_t seen = 0;               ///< `begun` at the last look
    std::thread thread;

private:
    RequestLoop& loop_;
};

RequestLoop::RequestLoop(fuse_session* session, Connection& connection)
    : session_(session),
      connection_(connection),
      may_look_(std::thread::hardware_concurrency() > 1),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

RequestLoop::~RequestLoop() = default;

void RequestLoop::end() noexcept {
    const std::uint64_t one = 1;
    static_cast<void>(!::write(wake_.get(), &one, sizeof one));
}

int RequestLoop::run(const std::function<void()>& before_end) {
    if (!wake_.valid()) return EMFILE;
    // A read that waits for a request ends only by a signal, and one that comes before it is lost.
    struct sigaction action{};
    action.sa_handler = [](int) {};
    ::sigaction(SIGUSR2, &action, nullptr);
    {
        const MutexLock lock(mutex_);
        while (taking_ < kTaking) start_thread();
    }
    std::thread watching([this] { watch(); });
    pollfd wait{wake_.get(), POLLIN, 0};
    while (::poll(&wait, 1, -1) < 0 && errno == EINTR) {
    }
    if (before_end) before_end();
    {
        const MutexLock lock(mutex_);
        ending_ = true;
    }
    rested_.notify_all();
    watch_changed_.notify_all();
    watching.join();
    std::vector<std::unique_ptr<Place>> places;
    {
        const MutexLock lock(mutex_);
        places.swap(places_);
    }
    while (running_ > 0) {
        for (const auto& place : places) ::pthread_kill(place->thread.native_handle(), SIGUSR2);
        ::poll(nullptr, 0, kWakeMs);
    }
    for (const auto& place : places) place->thread.join();
    return error_;
}

// --- The threads ---

void RequestLoop::start_thread() {
    places_.reserve(places_.size() + 1);  // nothing may throw once the thread runs
    auto place = std::make_unique<Place>(*this);
    place->thread = std::thread([this, place = place.get()] {
        ::pthread_setname_np(::pthread_self(), "fuse-loop");
        sigset_t set;
        sigemptyset(&set);
        sigaddset(&set, SIGUSR2);
        ::pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
        RequestPlace::own() = place;
        serve(*place);
        --running_;
        end();
    });
    ++running_;
    ++taking_;
    places_.push_back(std::move(place));
}

void RequestLoop::serve(Place& place) {
    fuse_buf buffer{};
    do {
        const int size = connection_.receive(buffer);
        if (size == -EINTR) continue;
        if (size <= 0) {
            error_ = -size;
            break;
        }
        ++place.begun;
        if (watch_sleeps_) wake_watch();
        fuse_session_process_buf(session_, &buffer);
        Connection::done_with_request();
        ++place.begun;
        if (is_of_same_caller(buffer)) look_for_next();
    } while (!ending_ && come_back(place));
    std::free(buffer.mem);
}

/// Whether the thread that made this request has made the one before, too.
bool RequestLoop::is_of_same_caller(const fuse_buf& request) {
    const std::uint32_t caller = static_cast<const fuse_in_header*>(request.mem)->pid;
    if (caller == 0) return false;  // the kernel by itself, when a file has been closed
    one_caller_ = last_caller_.exchange(caller) == caller;
    return one_caller_;
}

/// Returns when there is a request, or soon.
void RequestLoop::look_for_next() {
    if (!may_look_ || looking_.exchange(true)) return;
    const auto until = std::chrono::steady_clock::now() + kLookForNext;
    while (!connection_.has_more() && std::chrono::steady_clock::now() < until) {
    }
    looking_ = false;
}

void RequestLoop::give_up(Place& place) {
    {
        const MutexLock lock(mutex_);
        if (!place.taken.exchange(false)) return;
        --taking_;
        const bool is_needed = taking_ == 0 || (!one_caller_ && connection_.has_more());
        if (!is_needed || ending_) return;
        if (resting_ == offered_) {
            if (places_.size() >= kThreadsMax) return;
            // The analysis does not see that the lambda runs under the lock.
            contain("starting a FUSE worker thread",
                    [this]() CFSGATE_ATTRIBUTE(no_thread_safety_analysis) { start_thread(); });
            return;
        }
        ++offered_;
        ++taking_;
    }
    rested_.notify_one();  // who wakes up needs the mutex
}

bool RequestLoop::come_back(Place& place) {
    if (place.taken) return true;
    const MutexLock lock(mutex_);
    if (taking_ < kTaking) {
        ++taking_;
    } else {
        ++resting_;
        while (offered_ == 0 && !ending_) rested_.wait(mutex_);
        --resting_;
        if (ending_) return false;
        --offered_;
    }
    place.taken = true;
    return true;
}

// --- The watch ---

void RequestLoop::watch() {
    ::pthread_setname_np(::pthread_self(), "fuse-watch");
    while (true) {
        const auto look = [this] { return look_for_stuck_ones(); };
        const bool had_requests = contain("watching the FUSE threads", look).value_or(true);
        const MutexLock lock(mutex_);
        if (ending_) return;
        if (had_requests) {
            watch_changed_.wait_until(mutex_, std::chrono::steady_clock::now() + kBetweenLooks);
            continue;
        }
        watch_sleeps_ = true;
        // A request may have begun before it could see that.
        bool busy = false;
        for (const auto& one : places_) busy = busy || one->begun != one->seen;
        while (!busy && watch_sleeps_ && !ending_) watch_changed_.wait(mutex_);
        watch_sleeps_ = false;
    }
}

/// Returns whether there were requests since the last look.
bool RequestLoop::look_for_stuck_ones() {
    std::vector<Place*> stuck;
    bool busy = false;
    {
        const MutexLock lock(mutex_);
        for (const auto& place : places_) {
            const std::uint64_t begun = place->begun;
            const bool answering = begun % 2 == 1;
            if (answering && begun == place->seen && place->taken) stuck.push_back(place.get());
            busy = busy || begun != place->seen || (answering && place->taken);
            place->seen = begun;
        }
    }
    for (Place* const place : stuck) place->leave();
    return busy;
}

void RequestLoop::wake_watch() {
    {
        const MutexLock lock(mutex_);
        watch_sleeps_ = false;
    }
    watch_changed_.notify_one();
}

}  // namespace cfsgate::gateway::fuse
