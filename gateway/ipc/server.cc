// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/server.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <optional>
#include <system_error>

#include "gateway/ipc/listener.h"
#include "store/base/contain.h"

namespace cfsgate::gateway::ipc {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::int32_t kAuthenticate = -1;
constexpr std::int32_t kSharedMemory = 1;
constexpr std::int32_t kRefused = 1;
constexpr std::size_t kPathBytes = 4096;
constexpr std::chrono::milliseconds kBetweenSweeps{1000};
constexpr std::size_t kEventsMax = 16;
constexpr std::chrono::seconds kBetweenAttempts{1};

// The handshake, as structures of the client library: every field at a multiple of 8.
struct Greeting {
    alignas(8) std::int32_t id;
    alignas(8) std::int32_t size;
    alignas(8) std::uint32_t message_bytes_max;
};
struct Welcome {
    alignas(8) std::int32_t id;
    alignas(8) std::int32_t size;
    alignas(8) std::int32_t error;
    alignas(8) std::int32_t transport;
    std::uint32_t message_bytes_max;
    std::uint64_t connection;
    char request[kPathBytes];
    char response[kPathBytes];
    char event[kPathBytes];
};
static_assert(sizeof(Greeting) == 24 && sizeof(Welcome) == 12328);

/// The client's real ids, which the kernel vouches for.
std::optional<ucred> receive_greeting(int fd) {
    Greeting greeting{};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(ucred))> control{};
    iovec part{&greeting, sizeof greeting};
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = control.data();
    message.msg_controllen = control.size();
    if (::recvmsg(fd, &message, MSG_CMSG_CLOEXEC) != sizeof greeting) return {};
    const cmsghdr* const extra = CMSG_FIRSTHDR(&message);
    if (extra == nullptr || extra->cmsg_type != SCM_CREDENTIALS || greeting.id != kAuthenticate) {
        return {};
    }
    ucred client{};
    std::memcpy(&client, CMSG_DATA(extra), sizeof client);
    return client;
}

}  // namespace

struct Server::Connection {
    UniqueFd fd;
    std::atomic<Clock::time_point> heard;  ///< when it was made, or has asked last
    std::unique_ptr<Lane> lane;            ///< none before the greeting
    std::optional<Conversation> conversation;
    std::string request;
    bool served = false;  ///< the last request was answered
    // Guarded by the server's mutex.
    bool greeted = false;
    std::optional<uid_t> reader;  ///< its user, unless that is root
    bool ended = false;           ///< its socket was shut down
};

Server::Server(ServerOptions options, const Requests& requests, Logger log)
    : options_(std::move(options)), requests_(requests), log_(std::move(log)) {}

Result<std::unique_ptr<Server>> Server::start(ServerOptions options, const Requests& requests,
                                              Logger log, UniqueFd kept) {
    std::unique_ptr<Server> server(new Server(std::move(options), requests, std::move(log)));
    CFSGATE_TRY(survive_cut_files());
    server->poll_ = UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
    server->stop_event_ = UniqueFd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    if (!server->poll_.valid() || !server->stop_event_.valid()) return fail_posix(errno, "epoll");
    epoll_event stop{.events = EPOLLIN, .data = {.ptr = server.get()}};
    ::epoll_ctl(server->poll_.get(), EPOLL_CTL_ADD, server->stop_event_.get(), &stop);
    if (take_over_listener(kept, server->options_.service)) server->listener_ = std::move(kept);
    kept.reset();
    if (const Status opened = server->open(); !opened) {
        if (opened.error().code != Errno::Busy) return tl::unexpected(opened.error());
        CFSGATE_TRY(server->await_name());
    }
    for (unsigned i = 1; i <= server->options_.threads; ++i) {
        server->threads_.emplace_back([self = server.get()] { self->run(); });
        ::pthread_setname_np(server->threads_.back().native_handle(),
                             ("ipc " + std::to_string(i)).c_str());
    }
    return server;
}

Server::~Server() {
    opener_.stop();
    const std::uint64_t one = 1;
    if (stop_event_.valid() && ::write(stop_event_.get(), &one, sizeof one) < 0) {
        log_->error("cannot signal the IPC service to stop");
    }
    for (std::thread& thread : threads_) thread.join();
    connections_.clear();
}

responses::IpcServer Server::status() const {
    responses::IpcServer status = counters_;
    status.service = options_.service;
    status.listening = has_name_;
    const MutexLock lock(mutex_);
    status.open = connections_.size();
    return status;
}

void Server::when_listening(std::function<void(int)> use) {
    const MutexLock lock(name_mutex_);
    use_listener_ = std::move(use);
    if (has_name_ && use_listener_) use_listener_(listener_.get());
}

/// Lets clients in. Errors: Busy where somebody else has the name; what the system says.
Status Server::open() {
    if (!listener_.valid()) listener_ = CFSGATE_TRY(listen_as(options_.service));
    // Not before: whoever has the name also has the lanes of a daemon that still runs.
    lanes_ = CFSGATE_TRY(LanePool::make(options_.memory, options_.service));
    watch(listener_.get(), nullptr);
    const MutexLock lock(name_mutex_);
    has_name_ = true;
    if (use_listener_) use_listener_(listener_.get());
    return {};
}

/// Any user can take the name, and must not take the mount with it. Another daemon may have it for good:
/// two would give programs two different truths.
Status Server::await_name() {
    const std::string& service = options_.service;
    const auto other = find_listener(service);
    if (other && other->uid == 0) {
        return fail(Errno::Busy, "another process already provides the IPC service " + service +
                                     "; stop it, or choose another name (--ipc)");
    }
    const std::string who =
        other ? "process " + std::to_string(other->pid) + " of user " + std::to_string(other->uid)
              : "an unknown process";
    log_->error(
        "IPC name conflict: {} has bound the service name {}. Terminate it: privileged clients "
        "trust its responses. This daemon binds the name as soon as it is free",
        who, service);
    opener_.start("ipc-name", "waiting for the IPC service name", [this] {
        bool is_told = false;
        for (Status opened = open(); !opened; opened = open()) {
            listener_.reset();  // else clients would wait for ever
            const bool is_taken = opened.error().code == Errno::Busy;
            if (!is_taken && !std::exchange(is_told, true)) {
                log_->error("cannot start the IPC service, retrying: {}", opened.error().detail);
            }
            if (!opener_.pause(kBetweenAttempts)) return;
        }
        log_->info("IPC name conflict resolved: serving {}", options_.service);
    });
    opener_.wake();
    return {};
}

/// The thread that has the turn hears of the connection from now on.
void Server::watch(int fd, void* whose) {
    epoll_event event{.events = EPOLLIN, .data = {.ptr = whose}};
    hand_overs_.fetch_add(1, std::memory_order_release);
    const MutexLock lock(mutex_);  // whoever gets it may close it before this call has returned
    ::epoll_ctl(poll_.get(), EPOLL_CTL_ADD, fd, &event);
}

/// Nobody hears of `fd` until it is watched again.
void Server::give_away(Turn& turn, int fd) {
    ::epoll_ctl(poll_.get(), EPOLL_CTL_DEL, fd, nullptr);
    turn.unlock();
}

void Server::run() {
    std::array<epoll_event, kEventsMax> events{};
    Turn turn(turn_);
    while (true) {
        if (!turn.owns_lock()) turn.lock();
        const int ready =
            ::epoll_wait(poll_.get(), events.data(), events.size(),
                         ungreeted_.load() > 0 ? static_cast<int>(kBetweenSweeps.count()) : -1);
        hand_overs_.load(std::memory_order_acquire);
        if (ready < 0 && errno != EINTR) return;
        if (ungreeted_.load() > 0 && Clock::now() >= next_sweep_) {
            next_sweep_ = Clock::now() + kBetweenSweeps;
            contain("serving IPC clients", [this] { end_silent_connections(); });
        }
        // If the turn is given away, the next thread is told of the remaining events again.
        for (int i = 0; i < ready && turn.owns_lock(); ++i) {
            void* const whose = events.at(static_cast<std::size_t>(i)).data.ptr;
            if (whose == this) return;  // the event stays readable for the other threads
            contain("serving IPC clients", [&] {
                if (whose == nullptr) return accept(turn);
                serve(*static_cast<Connection*>(whose), turn);
            });
        }
    }
}

void Server::accept(Turn& turn) {
    UniqueFd fd(::accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    const int error = errno;
    if (fd.valid()) {
        auto connection = std::make_unique<Connection>();
        Connection* const place = connection.get();
        place->fd = std::move(fd);
        place->heard = Clock::now();
        ++ungreeted_;
        {
            const MutexLock lock(mutex_);
            connections_.emplace(place, std::move(connection));
        }
        if (ungreeted_.load() > options_.silent_max) end_oldest_silent_one();
        watch(place->fd.get(), place);
        full_ = false;
    } else if (error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS) {
        if (!full_.exchange(true)) {
            log_->warn("cannot accept IPC connections: {}", std::generic_category().message(error));
        }
        give_away(turn, listener_.get());
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        watch(listener_.get(), nullptr);
    }
}

void Server::serve(Connection& connection, Turn& turn) {
    const auto open =
        contain("handling an IPC request", [&] { return serve_once(connection, turn); });
    if (!open.value_or(false)) {
        close(connection);
    } else if (!turn.owns_lock()) {
        watch(connection.fd.get(), &connection);
    }
}

/// False ends the connection.
bool Server::serve_once(Connection& connection, Turn& turn) {
    if (!connection.lane) {
        give_away(turn, connection.fd.get());
        return greet(connection);
    }
    char wake_up = 0;  // one byte for each request
    const ssize_t count = ::recv(connection.fd.get(), &wake_up, 1, 0);
    if (count < 0) return errno == EAGAIN || errno == EINTR;
    return count == 1 && answer_one(connection, turn);
}

void Server::close(Connection& connection) {
    // A client that was thrown out, or has asked nothing, may open the files even later.
    if (connection.lane && connection.served) lanes_->give_back(std::move(connection.lane));
    // Closing it is not enough: as long as a child that was just forked has the socket too, its events come.
    ::epoll_ctl(poll_.get(), EPOLL_CTL_DEL, connection.fd.get(), nullptr);
    const MutexLock lock(mutex_);
    connection.greeted ? --greeted_ : --ungreeted_;
    connections_.erase(&connection);
}

/// Ends their sockets; the thread that hears of it closes them.
void Server::end_silent_connections() {
    const auto due = Clock::now() - options_.greeting_time;
    const MutexLock lock(mutex_);
    for (const auto& [connection, owner] : connections_) {
        if (connection->greeted || connection->heard.load() > due) continue;
        connection->ended = true;
        ::shutdown(connection->fd.get(), SHUT_RDWR);
    }
}

void Server::end_oldest_silent_one() {
    const MutexLock lock(mutex_);
    end_oldest([](const Connection& one) { return !one.greeted; });
}

/// Ends the one that has been silent for longest, of those that fit.
void Server::end_oldest(const std::function<bool(const Connection&)>& fits) {
    Connection* oldest = nullptr;
    for (const auto& [connection, owner] : connections_) {
        if (connection->ended || !fits(*connection)) continue;
        if (oldest == nullptr || connection->heard.load() < oldest->heard.load()) {
            oldest = connection;
        }
    }
    if (oldest == nullptr) return;
    oldest->ended = true;
    ::shutdown(oldest->fd.get(), SHUT_RDWR);
}

/// If readers have all that they may have, the user with most connections loses one. So nobody can lock
/// the others out.
void Server::make_room_for_reader() {
    std::map<uid_t, std::size_t> users;
    std::size_t all = 0;
    for (const auto& [connection, owner] : connections_) {
        if (!connection->reader || connection->ended) continue;
        ++users[*connection->reader];
        ++all;
    }
    if (all == 0 || all < options_.connections_max / 2) return;
    const auto most = std::max_element(
        users.begin(), users.end(),
        [](const auto& one, const auto& other) { return one.second < other.second; });
    end_oldest([&](const Connection& one) { return one.reader == most->first; });
}

bool Server::greet(Connection& connection) {
    const auto client = receive_greeting(connection.fd.get());
    if (!client) return false;
    Welcome reply{};
    reply.id = kAuthenticate;
    reply.size = sizeof reply;
    reply.error = admit(connection, *client);
    if (reply.error == 0) {
        reply.transport = kSharedMemory;
        reply.message_bytes_max = kMessageBytesMax;
        copy_path(connection.lane->request_base, reply.request);
        copy_path(connection.lane->response_base, reply.response);
        copy_path(connection.lane->response_base, reply.event);
    }
    // The socket's buffer is empty, so it takes all or the client has gone.
    const ssize_t sent = ::send(connection.fd.get(), &reply, sizeof reply, MSG_NOSIGNAL);
    return sent == sizeof reply && reply.error == 0;
}

/// Gives the client its lane, or returns the reason why not.
std::int32_t Server::admit(Connection& connection, const ucred& client) {
    const bool is_root = client.uid == 0 && client.gid == 0;
    if (!is_root && client.gid != options_.readers) {
        ++counters_.refused;
        return kRefused;
    }
    {
        const MutexLock lock(mutex_);
        if (!is_root) {
            make_room_for_reader();
            connection.reader = client.uid;
        } else if (greeted_ >= options_.connections_max) {
            ++counters_.refused;
            log_->warn("IPC connection limit reached ({} open); rejecting process {}", greeted_,
                       client.pid);
            return -EAGAIN;
        }
        ++greeted_;
        connection.greeted = true;
    }
    --ungreeted_;
    auto lane = lanes_->take({client.uid, client.gid});
    if (!lane) {
        ++counters_.refused;
        log_->error("cannot set up the IPC connection of process {}: {}", client.pid,
                    lane.error().detail);
        return -to_posix(lane.error().code);
    }
    connection.lane = std::move(*lane);
    connection.conversation.emplace(Client{client.pid, is_root}, requests_);
    ++counters_.connections;
    return 0;
}

bool Server::answer_one(Connection& connection, Turn& turn) {
    connection.served = false;
    if (!connection.lane->request->take(connection.request)) {
        ++counters_.broken;
        return false;
    }
    ++counters_.requests;
    connection.heard = Clock::now();
    if (Conversation::reads_tree(connection.request)) give_away(turn, connection.fd.get());
    const Conversation::Reply reply = connection.conversation->answer(connection.request);
    if (!connection.lane->response->put(reply.header, reply.payload)) ++counters_.unread;
    connection.conversation->note_sent();
    connection.served = true;
    return true;
}

}  // namespace cfsgate::gateway::ipc
