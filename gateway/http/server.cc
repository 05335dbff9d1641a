// SPDX-License-Identifier: Apache-2.0
#include "gateway/http/server.h"

#include <microhttpd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <new>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/net/listening_socket.h"
#include "store/base/contain.h"
#include "store/base/text.h"

namespace cfsgate::gateway::http {
namespace {

constexpr unsigned kConnectionsMax = 256;
// With a thread for each connection, libmicrohttpd drops clients at its limit instead of letting
// them wait. An ended connection counts until its thread has run, so these need room of their own.
constexpr unsigned kEndingMax = 512;
// One more ends the longest idle one, so that nobody can keep the others out. The end takes its time, hence the distance.
constexpr unsigned kIdleFrom = 192;

bool is_path(const std::string& place) { return place.starts_with('/'); }

Result<UniqueFd> listen_at_place(const std::string& place) {
    if (is_path(place)) return gateway::listen_at(place, 0660);
    // An address can come after the daemon's start, by DHCP.
    return gateway::listen_at(CFSGATE_TRY(SocketAddress::parse(place)), NotYet::Allow);
}

MHD_Result send_answer(MHD_Connection* connection, Answer answer) {
    MHD_Response* const response = MHD_create_response_from_buffer(
        answer.body.size(), answer.body.data(), MHD_RESPMEM_MUST_COPY);
    if (response == nullptr) return MHD_NO;
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, answer.type.c_str());
    for (const auto& [name, value] : answer.headers) {
        MHD_add_response_header(response, name.c_str(), value.c_str());
    }
    const MHD_Result queued = MHD_queue_response(connection, answer.status, response);
    MHD_destroy_response(response);
    return queued;
}

/// `context`: a map of headers. One that is sent twice counts once.
MHD_Result take_header(void* context, MHD_ValueKind, const char* name, const char* value) noexcept {
    auto& headers = *static_cast<std::map<std::string, std::string>*>(context);
    headers.emplace(to_lower(name), value == nullptr ? "" : value);
    return MHD_YES;
}

}  // namespace

std::string Request::header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
}

struct Callbacks {
    /// The body of a request under way.
    struct Pending {
        std::string body;
        bool is_too_long = false;
    };

    /// Called when the headers are there, for each piece of a body, and at the end of the request.
    static MHD_Result on_request(void* context, MHD_Connection* connection, const char* path,
                                 const char* method, const char*, const char* piece,
                                 std::size_t* piece_bytes, void** pending) {
        auto& server = *static_cast<Server*>(context);
        server.hear_of(connection, false);
        if (*pending == nullptr) {
            *pending = new (std::nothrow) Pending;
            return *pending == nullptr ? MHD_NO : MHD_YES;
        }
        auto& request = *static_cast<Pending*>(*pending);
        if (*piece_bytes > 0) {
            request.is_too_long = request.is_too_long || request.body.size() + *piece_bytes >
                                                             server.options_.body_bytes_max;
            if (!request.is_too_long) request.body.append(piece, *piece_bytes);
            *piece_bytes = 0;
            return MHD_YES;
        }
        server.hear_of(connection, true);
        const auto answer = contain("handling an HTTP request", [&] {
            return answer_to(server, connection, path, method, std::move(request));
        });
        server.hear_of(connection, false);
        return send_answer(
            connection,
            answer.value_or(Answer{.status = 500, .body = "internal error; see the log\n"}));
    }

    static void on_end(void* context, MHD_Connection*, void** pending, MHD_RequestTerminationCode) {
        delete static_cast<Pending*>(*pending);
        *pending = nullptr;
        const auto& server = *static_cast<Server*>(context);
        if (!server.options_.after_answer) return;
        contain("finishing an HTTP request", [&] { server.options_.after_answer(); });
    }

    static MHD_Result on_client(void* context, const sockaddr*, socklen_t) {
        auto& server = *static_cast<Server*>(context);
        const MutexLock lock(server.mutex_);
        const auto open = std::ranges::count_if(
            server.connections_, [](const auto& one) { return !one.second.is_ended; });
        return std::cmp_less(open, kConnectionsMax) ? MHD_YES : MHD_NO;
    }

    static void on_connection(void* context, MHD_Connection* connection, void**,
                              MHD_ConnectionNotificationCode what) {
        auto& server = *static_cast<Server*>(context);
        if (what == MHD_CONNECTION_NOTIFY_STARTED) {
            contain("accepting an HTTP connection", [&] { server.begin(connection); });
        } else {
            const MutexLock lock(server.mutex_);
            server.connections_.erase(connection);
        }
    }

private:
    /// The methods that the server takes, as words; empty if this is one of them.
    static std::string wanted_instead(const Options& options, std::string_view method) {
        const bool takes_post = options.body_bytes_max > 0;
        const bool takes_get = !takes_post || options.takes_both;
        if (takes_post && method == MHD_HTTP_METHOD_POST) return "";
        if (takes_get && (method == MHD_HTTP_METHOD_GET || method == MHD_HTTP_METHOD_HEAD)) {
            return "";
        }
        if (options.takes_both) return "GET and POST are";
        return takes_post ? "POST is" : "GET is";
    }

    static Answer answer_to(const Server& server, MHD_Connection* connection, const char* path,
                            std::string_view method, Pending pending) {
        const std::string wanted = wanted_instead(server.options_, method);
        if (!wanted.empty()) {
            return {.status = MHD_HTTP_METHOD_NOT_ALLOWED, .body = "only " + wanted + " allowed\n"};
        }
        if (pending.is_too_long) return {.status = 413, .body = "the request is too long\n"};
        Request request{.method = std::string(method),
                        .path = path,
                        .headers = {},
                        .body = std::move(pending.body)};
        MHD_get_connection_values(connection, MHD_HEADER_KIND, &take_header, &request.headers);
        return server.handler_(request);
    }
};

Status check_place(const std::string& place) {
    if (is_path(place)) return {};
    const auto address = SocketAddress::parse(place);
    if (address) return {};
    return fail(Errno::Invalid, "'" + place +
                                    "' is not a valid listen address: expected ADDRESS:PORT, such "
                                    "as 127.0.0.1:9152, or a socket path");
}

Server::Server(Options options, Handler handler)
    : options_(std::move(options)), handler_(std::move(handler)) {}

Result<std::unique_ptr<Server>> Server::start(Options options, Handler handler) {
    const std::string place = options.place;
    UniqueFd socket = CFSGATE_TRY(listen_at_place(place));
    if (!is_path(place)) options.place = CFSGATE_TRY(local_address(socket.get())).to_string();
    std::unique_ptr<Server> server(new Server(std::move(options), std::move(handler)));
    unsigned flags = MHD_USE_AUTO | MHD_USE_INTERNAL_POLLING_THREAD;
    unsigned limit = kConnectionsMax;
    if (server->options_.handler_waits) {
        flags |= MHD_USE_THREAD_PER_CONNECTION;
        limit += kEndingMax;
    }
    std::vector<MHD_OptionItem> more;
    if (!server->options_.key.empty()) {
        flags |= MHD_USE_TLS;
        more.push_back({MHD_OPTION_HTTPS_MEM_KEY, 0, server->options_.key.data()});
        more.push_back({MHD_OPTION_HTTPS_MEM_CERT, 0, server->options_.certificate.data()});
    }
    more.push_back({MHD_OPTION_END, 0, nullptr});
    server->daemon_ = MHD_start_daemon(
        flags, 0, &Callbacks::on_client, server.get(), &Callbacks::on_request, server.get(),
        MHD_OPTION_LISTEN_SOCKET, socket.get(), MHD_OPTION_NOTIFY_COMPLETED, &Callbacks::on_end,
        server.get(), MHD_OPTION_CONNECTION_TIMEOUT, server->options_.silence_seconds_max,
        MHD_OPTION_CONNECTION_LIMIT, limit, MHD_OPTION_NOTIFY_CONNECTION, &Callbacks::on_connection,
        server.get(), MHD_OPTION_ARRAY, more.data(), MHD_OPTION_END);
    if (server->daemon_ == nullptr) {
        return fail(Errno::InputOutput, place + ": cannot start the HTTP server (libmicrohttpd)");
    }
    socket.release();  // closed with the daemon
    return server;
}

Server::~Server() {
    if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
    if (is_path(options_.place)) ::unlink(options_.place.c_str());
}

void Server::begin(MHD_Connection* connection) {
    const auto* const info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    const MutexLock lock(mutex_);
    if (connections_.size() >= kIdleFrom) end_longest_idle();
    connections_[connection] = {.socket = info->connect_fd, .heard = ++events_};
}

/// Ends the socket; libmicrohttpd hears of it and closes the connection.
void Server::end_longest_idle() {
    Connection* longest = nullptr;
    for (auto& [key, one] : connections_) {
        if (one.is_answered || one.is_ended) continue;
        if (longest == nullptr || one.heard < longest->heard) longest = &one;
    }
    if (longest == nullptr) return;
    longest->is_ended = true;
    ::shutdown(longest->socket, SHUT_RDWR);
}

void Server::hear_of(MHD_Connection* connection, bool is_answered) {
    const MutexLock lock(mutex_);
    const auto found = connections_.find(connection);
    if (found == connections_.end()) return;
    found->second.heard = ++events_;
    found->second.is_answered = is_answered;
}

}  // namespace cfsgate::gateway::http
