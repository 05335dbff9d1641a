// SPDX-License-Identifier: Apache-2.0
// The IPC service that the management stack talks to, for stock clients of libqb's shared-memory
// transport: an abstract UNIX socket for the handshake and for one wake-up byte a request, and two
// rings in shared memory for the messages (lane.h). The wire code is ours, since what a client can
// write is hostile to a daemon that runs as root.
#pragma once

#include <sys/socket.h>
#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "gateway/api/responses_frontends.h"
#include "gateway/ipc/conversation.h"
#include "gateway/ipc/lane.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/unique_fd.h"
#include "store/base/worker.h"

namespace cfsgate::gateway::ipc {

struct ServerOptions {
    std::string service = "pve2";
    gid_t readers = 0;  ///< the group whose members may read
    std::string memory = "/dev/shm";
    unsigned threads = 3;
    /// Root gets no further one then. Readers can have half as many, whatever root has.
    std::size_t connections_max = 256;
    std::size_t silent_max = 256;  ///< that have not said who they are
    std::chrono::seconds greeting_time{10};
};

/// Threads: any. Owns "ipc 1" and so on. One of them has the turn: it waits for what clients say, and answers
/// at once where memory has the answer. So a busy service wakes no second thread. Before anything that may
/// take longer it takes the connection out of the set that is watched, and gives the turn away. So a
/// connection's requests stay in order, and a slow one delays nobody while another thread is free.
class Server {
public:
    /// Borrows the requests. `kept`: the socket that the process before has listened at, if there is one; closed
    /// if it is another service's. While a user other than root has the name, the server waits for it.
    /// Errors: Busy where another program of root answers under that name; what the system says.
    static Result<std::unique_ptr<Server>> start(ServerOptions options, const Requests& requests,
                                                 Logger log, UniqueFd kept = {});
    /// Ends after the requests at hand; clients see the end of their connections.
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    responses::IpcServer status() const CFSGATE_EXCLUDES(mutex_);
    /// Calls it with the socket at which the server listens: now, or as soon as the name is free.
    void when_listening(std::function<void(int)> use) CFSGATE_EXCLUDES(name_mutex_);

private:
    struct Connection;
    Server(ServerOptions options, const Requests& requests, Logger log);
    Status open() CFSGATE_EXCLUDES(name_mutex_);
    Status await_name();
    /// Held by the thread that has the turn; not owned once it was given away.
    using Turn = std::unique_lock<Mutex>;

    void run();
    void accept(Turn& turn);
    void serve(Connection& connection, Turn& turn);
    bool serve_once(Connection& connection, Turn& turn);
    bool greet(Connection& connection);
    std::int32_t admit(Connection& connection, const ucred& client) CFSGATE_EXCLUDES(mutex_);
    bool answer_one(Connection& connection, Turn& turn);
    void watch(int fd, void* whose) CFSGATE_EXCLUDES(mutex_);
    void give_away(Turn& turn, int fd);
    void close(Connection& connection) CFSGATE_EXCLUDES(mutex_);
    void end_silent_connections() CFSGATE_EXCLUDES(mutex_);
    void end_oldest_silent_one() CFSGATE_EXCLUDES(mutex_);
    void end_oldest(const std::function<bool(const Connection&)>& fits) CFSGATE_REQUIRES(mutex_);
    void make_room_for_reader() CFSGATE_REQUIRES(mutex_);

    const ServerOptions options_;
    const Requests& requests_;
    Logger log_;
    /// Each thread sees what the one before has done to a connection: the kernel sees to that. The thread
    /// sanitizer does not know it, and needs this counter.
    std::atomic<std::uint64_t> hand_overs_{0};
    responses::IpcServer counters_;
    std::unique_ptr<LanePool> lanes_;
    UniqueFd listener_;
    UniqueFd poll_;
    UniqueFd stop_event_;                               ///< readable once the end was asked for
    Mutex turn_;                                        ///< held by the thread that looks at poll_
    std::chrono::steady_clock::time_point next_sweep_;  ///< of the one with the turn
    std::atomic<unsigned> ungreeted_{0};
    std::atomic<bool> full_{false};  ///< the last client could not be taken, and the log has it
    mutable Mutex mutex_;
    std::map<Connection*, std::unique_ptr<Connection>> connections_ CFSGATE_GUARDED_BY(mutex_);
    std::size_t greeted_ CFSGATE_GUARDED_BY(mutex_) = 0;  ///< connections that were admitted
    std::vector<std::thread> threads_;
    Mutex name_mutex_;
    std::atomic<bool> has_name_ = false;  ///< set under name_mutex_
    std::function<void(int)> use_listener_ CFSGATE_GUARDED_BY(name_mutex_);
    Worker opener_;  ///< while somebody else has the name
};

}  // namespace cfsgate::gateway::ipc
