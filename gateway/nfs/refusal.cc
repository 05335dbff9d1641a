// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/refusal.h"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <list>

#include "gateway/nfs/record_reader.h"
#include "gateway/nfs/record_writer.h"
#include "gateway/nfs/rpc.h"

namespace cfsgate::gateway::nfs {
namespace {

struct RefusedClient {
    UniqueFd socket;
    RecordReader reader;
};

/// Returns false if the connection is to be closed. The client then reconnects and retransmits.
bool refuse_pending_calls(RefusedClient& client) {
    std::array<char, 65536> buffer{};
    const ssize_t received = ::recv(client.socket.get(), buffer.data(), buffer.size(), 0);
    if (received <= 0) return received < 0 && errno == EAGAIN;
    std::string_view input(buffer.data(), static_cast<std::size_t>(received));
    while (true) {
        const auto record = client.reader.next(input);
        if (!record || !*record) return record.has_value();
        const auto parsed = parse_call(**record);
        const auto* const call = std::get_if<RpcCall>(&parsed);
        if (call == nullptr) return false;
        const std::string reply = error_reply(call->xid, RPC2_SYSTEM_ERR);
        const std::string bytes = record_mark(reply.size()) + reply;
        const ssize_t sent = ::send(client.socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent != static_cast<ssize_t>(bytes.size())) return false;
    }
}

}  // namespace

Status refuse_calls(const std::vector<UniqueFd>& listeners,
                    const std::function<bool()>& is_needed) {
    constexpr int kPollMilliseconds = 200;
    std::list<RefusedClient> clients;
    while (is_needed()) {
        std::vector<pollfd> watched;
        watched.reserve(listeners.size() + clients.size());
        for (const UniqueFd& listener : listeners) watched.push_back({listener.get(), POLLIN, 0});
        for (const auto& client : clients) watched.push_back({client.socket.get(), POLLIN, 0});
        if (::poll(watched.data(), watched.size(), kPollMilliseconds) < 0 && errno != EINTR) {
            return fail_posix(errno, "poll");
        }
        clients.remove_if([](RefusedClient& client) { return !refuse_pending_calls(client); });
        for (const UniqueFd& listener : listeners) {
            UniqueFd socket(
                ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
            if (socket.valid()) clients.push_back({std::move(socket), RecordReader()});
        }
    }
    return {};
}

}  // namespace cfsgate::gateway::nfs
