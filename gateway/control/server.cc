// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/server.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <system_error>

#include "gateway/api/requests.h"
#include "gateway/file_system/requester.h"
#include "gateway/net/listening_socket.h"
#include "store/base/contain.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"
#include "store/base/memory.h"

namespace cfsgate::gateway::daemon {
namespace {

using Clock = std::chrono::steady_clock;
using nlohmann::json;

/// The PID of the client, or none unless it is root.
std::optional<pid_t> root_peer(const UniqueFd& socket) {
    ucred peer{};
    socklen_t size = sizeof(peer);
    if (::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return {};
    return peer.uid == 0 ? std::optional(peer.pid) : std::nullopt;
}

bool has_hung_up(const UniqueFd& socket) {
    pollfd entry{socket.get(), 0, 0};
    return ::poll(&entry, 1, 0) > 0 && (entry.revents & POLLHUP) != 0;
}

enum class Wait { Ready, TimedOut, Stopped };

/// Waits for `events` on the socket, the deadline or the end of the server.
Wait wait_for(const UniqueFd& socket, short events, const UniqueFd& stop,
              Clock::time_point deadline) {
    std::array<pollfd, 2> entries{{{stop.get(), POLLIN, 0}, {socket.get(), events, 0}}};
    while (true) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
        const auto time = std::max<std::chrono::milliseconds::rep>(left.count(), 0);
        const int ready = ::poll(entries.data(), entries.size(), static_cast<int>(time));
        if (ready < 0 && errno == EINTR) continue;
        if (ready <= 0) return Wait::TimedOut;
        return entries[0].revents != 0 ? Wait::Stopped : Wait::Ready;
    }
}

}  // namespace

std::string make_response(Result<json> result) {
    json response;
    json::binary_t body;
    if (result) {
        response = std::move(*result);
        response["ok"] = true;
        if (const auto found = response.find(kBody);
            found != response.end() && found->is_binary()) {
            body = std::move(found->get_binary());
            response.erase(found);
            response["body_bytes"] = body.size();
        }
    } else {
        response = {{"ok", false},
                    {"code", std::string(to_string(result.error().code))},
                    {"error", result.error().detail}};
    }
    // Names come from the tree and may be no UTF-8.
    std::string text = response.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
    text.append(body.begin(), body.end());
    return text;
}

std::string answer_line(std::string_view line, const ControlHandler& handler,
                        const std::stop_token& stop, ControlCounters& counters) {
    json request = parse_json(line);
    if (!request.is_object() || !request.contains("command") || !request["command"].is_string()) {
        ++counters.bad_requests;
        return make_response(
            fail(Errno::BadMessage,
                 "invalid request: expected a JSON object with a string field \"command\""));
    }
    ++counters.requests;
    decode_byte_strings(request);
    return make_response(contain("handling a control request", [&]() -> Result<json> {
        bool wants_byte_strings = false;
        CFSGATE_TRY(requests::decode_field(request, requests::kByteStrings, wants_byte_strings));
        auto response = handler(request, stop);
        if (response && wants_byte_strings) encode_byte_strings(*response);
        return response;
    }));
}

Result<std::unique_ptr<ControlServer>> ControlServer::start(const std::string& path,
                                                            ControlHandler handler,
                                                            const ControlLimits& limits,
                                                            ControlCounters& counters, Logger log) {
    UniqueFd listener = CFSGATE_TRY(listen_at(path, 0600));
    UniqueFd stop_event(::eventfd(0, EFD_CLOEXEC));
    if (!stop_event.valid()) return fail_posix(errno, "eventfd");
    return std::unique_ptr<ControlServer>(
        new ControlServer(path, std::move(handler), limits, counters, std::move(log),
                          std::move(listener), std::move(stop_event)));
}

ControlServer::ControlServer(std::string path, ControlHandler handler, const ControlLimits& limits,
                             ControlCounters& counters, Logger log, UniqueFd listener,
                             UniqueFd stop_event)
    : path_(std::move(path)),
      handler_(std::move(handler)),
      limits_(limits),
      log_(std::move(log)),
      listener_(std::move(listener)),
      stop_event_(std::move(stop_event)),
      counters_(counters),
      thread_([this] { run(); }) {
    ::pthread_setname_np(thread_.native_handle(), "control");
}

ControlServer::~ControlServer() {
    ::unlink(path_.c_str());
    stop_.request_stop();
    const std::uint64_t one = 1;
    [[maybe_unused]] const ssize_t written = ::write(stop_event_.get(), &one, sizeof(one));
    thread_.join();
    for (Connection& connection : connections_) connection.thread.join();
}

void ControlServer::run() {
    constexpr std::chrono::hours kLong{24};
    while (true) {
        const Wait wait = wait_for(listener_, POLLIN, stop_event_, Clock::now() + kLong);
        if (wait == Wait::Stopped) return;
        if (wait == Wait::Ready) {
            contain("accepting a control connection", [this] { accept_one(); });
        }
    }
}

/// False if the limit is reached. On a busy host, a thread can notice late that its client has left.
/// Such a connection is awaited, because it is no reason to refuse another.
bool ControlServer::await_free_slot() {
    const auto is_ending = [](const Connection& connection) {
        return connection.phase == Phase::Transferring && has_hung_up(connection.socket);
    };
    const MutexLock lock(mutex_);
    while (true) {
        std::erase_if(connections_, [](Connection& connection) {
            if (connection.phase != Phase::Closed) return false;
            connection.thread.join();
            return true;
        });
        if (connections_.size() < limits_.connections_max) return true;
        if (std::ranges::none_of(connections_, is_ending)) return false;
        phase_changed_.wait(mutex_);
    }
}

void ControlServer::enter(Connection& connection, Phase phase) {
    const MutexLock lock(mutex_);
    if (phase == Phase::Closed) connection.socket.reset();
    connection.phase = phase;
    phase_changed_.notify_one();
}

void ControlServer::accept_one() {
    constexpr std::chrono::milliseconds kWithoutDescriptors{200};
    UniqueFd socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.valid()) {
        if (errno != EMFILE && errno != ENFILE && errno != ENOMEM && errno != ENOBUFS) return;
        log_->warn("cannot accept a control connection on {}: {}", path_,
                   std::generic_category().message(errno));
        wait_for(UniqueFd(), 0, stop_event_, Clock::now() + kWithoutDescriptors);
        return;
    }
    if (!root_peer(socket)) {
        ++counters_.refused;
        send(socket, make_response(fail(Errno::NoAccess, "only root can use the control socket")));
        return;
    }
    if (!await_free_slot()) {
        ++counters_.refused;
        send(socket, make_response(fail(Errno::Busy, "too many connections; try again")));
        return;
    }
    ++counters_.connections;
    Connection& connection = connections_.emplace_back();
    connection.socket = std::move(socket);
    const bool started = contain("starting a thread for a control connection", [&] {
        connection.thread = std::thread([this, &connection] {
            contain("serving a control connection", [&] { serve(connection); });
            enter(connection, Phase::Closed);
        });
    });
    if (started) return;
    // Not kept, whatever comes: nobody would serve it, and its client would wait for ever.
    const UniqueFd refused = std::move(connection.socket);
    connections_.pop_back();
    send(refused,
         make_response(fail(Errno::Busy, "cannot start a thread for this connection; try again")));
}

/// False when there is no further request: the peer has closed, was too slow or sent too much.
bool ControlServer::read_line(const UniqueFd& socket, std::string& buffer, std::string& line) {
    std::array<char, 16384> piece{};
    std::size_t searched = 0;
    auto deadline = Clock::now() + (buffer.empty() ? limits_.idle_time : limits_.request_time);
    while (true) {
        const std::size_t end = buffer.find('\n', searched);
        if (end != std::string::npos) {
            line = buffer.substr(0, end);
            buffer.erase(0, end + 1);
            return true;
        }
        searched = buffer.size();
        if (buffer.size() > limits_.request_bytes_max) {
            ++counters_.bad_requests;
            send(socket, make_response(fail(Errno::BadMessage, "the request is too long")));
            return false;
        }
        const Wait wait = wait_for(socket, POLLIN, stop_event_, deadline);
        const ssize_t count =
            wait == Wait::Ready ? ::recv(socket.get(), piece.data(), piece.size(), 0) : 0;
        if (count < 0 && (errno == EAGAIN || errno == EINTR)) continue;
        if (count <= 0) {
            if (!buffer.empty()) ++counters_.bad_requests;
            return false;
        }
        if (buffer.empty()) deadline = Clock::now() + limits_.request_time;
        buffer.append(piece.data(), static_cast<std::size_t>(count));
    }
}

/// False if the response could not be sent.
bool ControlServer::respond(Connection& connection, std::string_view line) {
    enter(connection, Phase::Handling);
    const std::string response = answer_line(line, handler_, stop_.get_token(), counters_);
    enter(connection, Phase::Transferring);
    return send(connection.socket, response);
}

void ControlServer::serve(Connection& connection) {
    ::pthread_setname_np(::pthread_self(), "control peer");
    requester.pid = root_peer(connection.socket).value_or(0);
    std::string buffer;
    std::string line;
    bool open = true;
    while (open && read_line(connection.socket, buffer, line)) {
        open = respond(connection, line);
        release_free_memory(log_);
    }
}

/// False when the peer has gone or does not read.
bool ControlServer::send(const UniqueFd& socket, std::string_view text) const {
    auto deadline = Clock::now() + limits_.response_time;
    while (!text.empty()) {
        const ssize_t count = ::send(socket.get(), text.data(), text.size(), MSG_NOSIGNAL);
        if (count > 0) {
            text.remove_prefix(static_cast<std::size_t>(count));
            deadline = Clock::now() + limits_.response_time;
        } else if (errno != EAGAIN && errno != EINTR) {
            return false;
        } else if (wait_for(socket, POLLOUT, stop_event_, deadline) != Wait::Ready) {
            return false;
        }
    }
    return true;
}

}  // namespace cfsgate::gateway::daemon
