// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/stream_loop.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "store/base/contain.h"

namespace cfsgate::gateway {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kMailboxId = 0;
constexpr std::uint64_t kFirstListenerId = 1;
constexpr std::uint64_t kFirstOtherId = 512;
constexpr std::uint64_t kFirstStreamId = 1024;
constexpr int kAcceptsAtOnce = 64;
constexpr std::size_t kReceiveBytes = 256U << 10;
constexpr std::chrono::seconds kTick{1};
/// After it another connection has its turn.
constexpr milliseconds kTurn{2};

}  // namespace

StreamLoop::StreamLoop(const char* thread_name, const StreamLimits& limits, Logger log)
    : log_(std::move(log)),
      listeners_(epoll_, kFirstListenerId, log_),
      thread_name_(thread_name),
      limits_(limits),
      next_id_(kFirstStreamId),
      scratch_(kReceiveBytes) {}

// --- Start and end ---

Status StreamLoop::open(responses::NetworkServer& counters) {
    counters_ = &counters;
    epoll_ = UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
    if (!epoll_.valid()) return fail_posix(errno, "epoll_create1");
    mailbox_ = CFSGATE_TRY(Mailbox::make());
    CFSGATE_TRY(seat_.open());
    return watch(mailbox_->descriptor(), kMailboxId, EPOLLIN);
}

Status StreamLoop::watch_also(int descriptor, std::function<void()> on_input) {
    CFSGATE_TRY(watch(descriptor, kFirstOtherId + others_.size(), EPOLLIN));
    others_.push_back(std::move(on_input));
    return {};
}

Status StreamLoop::watch(int descriptor, std::uint64_t id, std::uint32_t events) {
    epoll_event event{};
    event.events = events;
    event.data.u64 = id;
    if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &event) == 0) return {};
    return fail_posix(errno, "epoll_ctl");
}

void StreamLoop::start_threads(std::unique_ptr<ChangeWorkers> workers) {
    workers_ = std::move(workers);
    for (const bool is_first : {true, false}) {
        threads_.emplace_back([this, is_first] {
            ::pthread_setname_np(::pthread_self(), thread_name_);
            if (is_first) run();
            while (seat_.await()) run();
        });
    }
}

bool StreamLoop::end_threads() {
    if (threads_.empty()) return false;
    mailbox_->post([this] { stopping_ = true; });
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
    workers_->stop();
    return true;
}

// --- The loop ---

int StreamLoop::wait_milliseconds(SteadyTime now) const {
    if (!ready_.empty()) return 0;
    if (streams_.empty() && !needs_ticks() && !listeners_.needs_retry()) return -1;
    const auto left = std::chrono::duration_cast<milliseconds>(next_tick_ - now).count();
    return static_cast<int>(std::clamp<std::int64_t>(left + 1, 0, 1000));
}

/// Until the loop ends, or the other thread has it.
void StreamLoop::run() {
    while (!stopping_) {
        contain("serving connections", [this] { turn(); });
        if (changes_.empty()) continue;
        auto changes = std::exchange(changes_, {});
        if (!workers_->take(std::move(changes), seat_, ready_.empty())) return;
    }
    while (!streams_.empty()) {
        close(*streams_.begin()->second);
        streams_.erase(streams_.begin());
    }
    for (auto& change : std::exchange(changes_, {})) workers_->post(std::move(change));
    seat_.end();
}

void StreamLoop::turn() {
    std::array<epoll_event, 256> events{};
    now_ = std::chrono::steady_clock::now();
    const int count = ::epoll_wait(epoll_.get(), events.data(), static_cast<int>(events.size()),
                                   wait_milliseconds(now_));
    now_ = std::chrono::steady_clock::now();
    for (int i = 0; i < count; ++i) {
        const auto& event = events[static_cast<std::size_t>(i)];
        attend(event.data.u64, [&] { on_event(event.data.u64, event.events); });
    }
    std::vector<std::uint64_t> ready;
    ready.swap(ready_);
    for (const std::uint64_t id : ready) {
        attend(id, [&] { go_on(id); });
    }
    std::vector<std::uint64_t> answered;
    answered.swap(answered_);
    for (const std::uint64_t id : answered) {
        if (Stream* stream = find(id)) settle(*stream);
    }
    if (now_ >= next_tick_) tick();
    for (const std::uint64_t id : closed_) streams_.erase(id);
    closed_.clear();
}

/// An error of one connection must not end the others.
template <class Work>
void StreamLoop::attend(std::uint64_t id, const Work& work) {
    if (contain("serving a connection", work)) return;
    if (Stream* stream = find(id)) drop(*stream, "an internal error");
}

/// With what had come in when the connection's turn was over.
void StreamLoop::go_on(std::uint64_t id) {
    Stream* stream = find(id);
    if (stream == nullptr) return;
    stream->has_its_turn = false;
    if (stream->unread.empty()) return;
    const std::string input = std::exchange(stream->unread, {});
    process(*stream, input);
    settle(*stream);
}

void StreamLoop::on_event(std::uint64_t id, std::uint32_t events) {
    if (id == kMailboxId) {
        for (const auto& letter : mailbox_->take())
            contain("running a queued network task", letter);
        return;
    }
    if (id >= kFirstOtherId && id < kFirstStreamId) return others_[id - kFirstOtherId]();
    if (id < kFirstStreamId) return accept_from(id - kFirstListenerId);
    Stream* stream = find(id);
    if (stream == nullptr) return;
    if ((events & (EPOLLERR | EPOLLHUP)) != 0) return close(*stream);
    if ((events & EPOLLIN) != 0) receive(*stream);
    settle(*stream);
}

// --- Connections ---

Stream* StreamLoop::find(std::uint64_t id) {
    const auto found = streams_.find(id);
    if (found == streams_.end() || !found->second->fd.valid()) return nullptr;
    return found->second.get();
}

void StreamLoop::accept_from(std::size_t listener) {
    for (int i = 0; i < kAcceptsAtOnce; ++i) {
        UniqueFd socket(::accept4(listeners_.descriptor(listener), nullptr, nullptr,
                                  SOCK_NONBLOCK | SOCK_CLOEXEC));
        if (socket.valid()) {
            counters_->accepted.fetch_add(1, std::memory_order_relaxed);
            take_in(std::move(socket));
            continue;
        }
        if (errno == EINTR || errno == ECONNABORTED) continue;
        if (errno == EAGAIN || errno == EWOULDBLOCK) return;
        if (accept_log_.allows(now_)) {
            log_->error("cannot accept connections on {}, pausing for 1 s: {}",
                        listeners_.place(listener), std::generic_category().message(errno));
        }
        // A waiting connection would wake the loop again and again.
        listeners_.pause(listener);
        return;
    }
}

bool StreamLoop::has_room_for(const Stream& stream) const {
    const std::size_t kept = stream.of_root ? 0 : limits_.connections_kept_for_root;
    if (streams_.size() >= limits_.connections - kept) return false;
    if (stream.of_root || streams_.size() < limits_.connections_of_one) return true;
    const auto same = std::count_if(streams_.begin(), streams_.end(), [&](const auto& other) {
        return other.second->account == stream.account;
    });
    return static_cast<std::size_t>(same) < limits_.connections_of_one;
}

void StreamLoop::take_in(UniqueFd socket) {
    auto admitted = admit(next_id_, std::move(socket));
    const bool is_full = admitted && !has_room_for(**admitted);
    // Before the client can see that it was closed.
    if (!admitted || is_full) counters_->refused.fetch_add(1, std::memory_order_relaxed);
    if (is_full) {
        admitted =
            fail(Errno::NoAccess, (*admitted)->describe() + ": refused: too many connections");
    }
    if (!admitted) {
        if (refused_log_.allows(now_)) log_->warn("{}", admitted.error().detail);
        return;
    }
    Stream& stream = **admitted;
    if (const Status watched = watch(stream.fd.get(), next_id_, EPOLLIN); !watched) {
        log_->warn("{}: {}", stream.describe(), watched.error().detail);
        return;
    }
    stream.events = EPOLLIN;
    streams_.emplace(next_id_++, std::move(*admitted));
    counters_->connections.fetch_add(1, std::memory_order_relaxed);
    on_admitted(stream);
}

void StreamLoop::drop(Stream& stream, const std::string& why) {
    counters_->dropped.fetch_add(1, std::memory_order_relaxed);
    if (dropped_log_.allows(now_)) log_->warn("{}: closed: {}", stream.describe(), why);
    close(stream);
}

void StreamLoop::close(Stream& stream) {
    if (!stream.fd.valid()) return;
    all_bytes_ -= stream.charged;
    stream.charged = 0;
    stream.fd.reset();
    counters_->connections.fetch_sub(1, std::memory_order_relaxed);
    closed_.push_back(stream.id);
    on_close(stream);
}

// --- What comes in ---

bool StreamLoop::may_go_on(const Stream& stream) const {
    return stream.out.bytes() < limits_.reply_bytes &&
           stream.calls_in_work < limits_.calls_in_work && stream.work_bytes < limits_.work_bytes;
}

void StreamLoop::receive(Stream& stream) {
    if (!may_go_on(stream) || !stream.unread.empty()) return;
    const ssize_t got = ::recv(stream.fd.get(), scratch_.data(), scratch_.size(), MSG_DONTWAIT);
    if (got < 0) {
        if (errno != EAGAIN && errno != EWOULDBLOCK && errno != EINTR) close(stream);
        return;
    }
    if (got == 0) {
        stream.peer_is_done = true;
        return;
    }
    stream.bytes_in += static_cast<std::uint64_t>(got);
    process(stream, {scratch_.data(), static_cast<std::size_t>(got)});
}

void StreamLoop::process(Stream& stream, std::string_view input) {
    const SteadyTime turn_end = std::chrono::steady_clock::now() + kTurn;
    if (!stream.in_record()) stream.record_since = now_;
    while (!input.empty()) {
        if (!may_go_on(stream)) break;
        const auto served = serve_next(stream, input);
        if (!served) return drop(stream, served.error().detail);
        if (!*served) return;
        stream.record_since = now_;
        if (!stream.fd.valid()) return;
        if (!input.empty() && std::chrono::steady_clock::now() > turn_end) break;
    }
    stream.unread.assign(input);
}

// --- What goes out ---

void StreamLoop::flush(Stream& stream) {
    const std::size_t before = stream.out.bytes();
    if (before == 0) {
        stream.progress = now_;
        return;
    }
    const auto sent = stream.out.send(stream.fd.get());
    if (!sent) return close(stream);
    stream.bytes_out += before - stream.out.bytes();
    if (*sent) stream.progress = now_;
}

void StreamLoop::settle(Stream& stream) {
    if (!stream.fd.valid()) return;
    flush(stream);
    if (!stream.fd.valid()) return;
    if (stream.peer_is_done && stream.out.empty() && stream.calls_in_work == 0 &&
        stream.unread.empty()) {
        return close(stream);
    }
    const bool goes_on = may_go_on(stream);
    if (goes_on && !stream.unread.empty() && !std::exchange(stream.has_its_turn, true)) {
        ready_.push_back(stream.id);
    }
    std::uint32_t events = 0;
    if (goes_on && stream.unread.empty() && !stream.peer_is_done) events |= EPOLLIN;
    if (!stream.out.empty()) events |= EPOLLOUT;
    if (events != stream.events) {
        epoll_event event{};
        event.events = events;
        event.data.u64 = stream.id;
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, stream.fd.get(), &event);
        stream.events = events;
    }
    charge(stream);
}

void StreamLoop::charge(Stream& stream) {
    const std::size_t now = stream.memory();
    all_bytes_ += now;
    all_bytes_ -= stream.charged;
    stream.charged = now;
    if (all_bytes_ > limits_.all_bytes) make_room();
}

/// Over the memory limit: closes the connection that uses the most; one of root's only if the others together use
/// less than half.
void StreamLoop::make_room() {
    std::size_t of_others = 0;
    for (const auto& [id, stream] : streams_) of_others += stream->of_root ? 0 : stream->charged;
    const bool spares_root = of_others > limits_.all_bytes / 2;
    const auto weight = [&](const auto& one) {
        const Stream& stream = *one.second;
        return spares_root && stream.of_root ? 0 : stream.charged;
    };
    const auto largest =
        std::max_element(streams_.begin(), streams_.end(),
                         [&](const auto& a, const auto& b) { return weight(a) < weight(b); });
    if (largest != streams_.end())
        drop(*largest->second, "the total connection buffer limit was exceeded");
}

// --- Time ---

void StreamLoop::tick() {
    next_tick_ = now_ + kTick;
    listeners_.retry();
    on_tick();
    close_stalled();
}

void StreamLoop::close_stalled() {
    for (const auto& [id, stream] : streams_) {
        Stream& one = *stream;
        if (!one.fd.valid()) continue;
        if (one.in_record() && one.unread.empty() && may_go_on(one) &&
            now_ - one.record_since > limits_.record_time) {
            drop(one, "timed out waiting for the rest of a record");
        } else if (!one.out.empty() && now_ - one.progress > limits_.reply_time) {
            drop(one, "the client is not reading its replies");
        } else if (!one.may_idle && one.calls_in_work == 0 && one.out.empty() &&
                   now_ - one.last_request > limits_.idle_time) {
            close(one);
        }
    }
}

}  // namespace cfsgate::gateway
