// SPDX-License-Identifier: Apache-2.0
// The socket for the command `cfsgate`: one JSON object per line, request and response in turn.
// docs/reference/api.md describes the requests.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>

#include "gateway/api/responses_frontends.h"
#include "store/base/json.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {

/// Performs a request; runs on the connection's thread and may wait, but not beyond `stop`.
using ControlHandler =
    std::function<Result<nlohmann::json>(const nlohmann::json& request, std::stop_token stop)>;

struct ControlLimits {
    std::size_t request_bytes_max = 8UL << 20;  ///< a put carries 1 MiB in base64
    std::size_t connections_max = 64;
    std::chrono::milliseconds request_time{10000};   ///< for a request once its first byte came
    std::chrono::milliseconds idle_time{60000};      ///< between requests
    std::chrono::milliseconds response_time{10000};  ///< for the peer to take a response
};

using ControlCounters = responses::ControlSocket;

/// A field of a handler's answer that holds bytes instead of text (json::binary). They follow the
/// response's line as they are, and the line says their number as "body_bytes".
inline constexpr const char* kBody = "body";

/// {"ok":true,...} or {"ok":false,"code":"NotFound","error":"..."}, as one line with its LF.
std::string make_response(Result<nlohmann::json> result);

/// Parses one line and hands it to the handler; the response, or why the line is no request.
std::string answer_line(std::string_view line, const ControlHandler& handler,
                        const std::stop_token& stop, ControlCounters& counters);

class ControlServer {
public:
    /// Borrows the counters. Listens on `path` (0600); a socket that nobody serves any more is replaced. Errors: Busy
    /// where another daemon answers there, NameTooLong, what the system says.
    static Result<std::unique_ptr<ControlServer>> start(const std::string& path,
                                                        ControlHandler handler,
                                                        const ControlLimits& limits,
                                                        ControlCounters& counters, Logger log);
    /// Stops listening, tells running requests to stop and waits for them; removes the socket.
    ~ControlServer();
    ControlServer(const ControlServer&) = delete;
    ControlServer& operator=(const ControlServer&) = delete;

private:
    /// Only a connection that is handling a request can outlast its client for long.
    enum class Phase : std::uint8_t { Transferring, Handling, Closed };
    /// Its thread changes `socket` and `phase`, under mutex_.
    struct Connection {
        UniqueFd socket;
        Phase phase = Phase::Transferring;
        std::thread thread;
    };

    ControlServer(std::string path, ControlHandler handler, const ControlLimits& limits,
                  ControlCounters& counters, Logger log, UniqueFd listener, UniqueFd stop_event);
    void run();
    void accept_one();
    bool await_free_slot() CFSGATE_EXCLUDES(mutex_);
    void enter(Connection& connection, Phase phase) CFSGATE_EXCLUDES(mutex_);
    void serve(Connection& connection);
    bool respond(Connection& connection, std::string_view line);
    bool read_line(const UniqueFd& socket, std::string& buffer, std::string& line);
    bool send(const UniqueFd& socket, std::string_view text) const;

    std::string path_;
    ControlHandler handler_;
    ControlLimits limits_;
    Logger log_;
    UniqueFd listener_;
    UniqueFd stop_event_;  // readable once the end was asked for
    std::stop_source stop_;
    ControlCounters& counters_;
    Mutex mutex_;
    CondVar phase_changed_;
    std::list<Connection> connections_;  // of thread_ alone
    std::thread thread_;
};

}  // namespace cfsgate::gateway::daemon
