// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/connection.h"

#include <ctime>

#include "store/base/bytes.h"

namespace cfsgate::gateway::nfs {

Connection::Connection(std::uint64_t number, UniqueFd socket, SocketAddress from, AnyPeer who,
                       RecordLimits limits, SteadyTime now)
    : Stream(number, std::move(socket), now),
      address(from),
      ip(from.ip.to_string()),
      peer(std::move(who)),
      reader(limits) {
    const auto* local = std::get_if<LocalPeer>(&peer);
    of_root = local != nullptr && local->owner == 0;
    account = local != nullptr ? std::to_string(local->owner) : ip;
}

std::string Connection::client_key() const {
    ByteWriter key;
    const auto bytes = address.ip.bytes();
    key.put_sized({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
    if (const auto* local = std::get_if<LocalPeer>(&peer)) {
        // All of this host share one address. Reserved ports are the kernel's; which of them its client comes back
        // from after a lost connection depends on its version.
        key.put(std::uint8_t{1});
        key.put(std::uint32_t{local->owner});
        key.put(std::uint8_t{address.reserved_port()});
    } else {
        key.put(std::uint8_t{2});
    }
    return key.take();
}

std::string Connection::describe() const {
    std::string text = address.to_string();
    if (const auto* local = std::get_if<LocalPeer>(&peer)) {
        text = "uid " + std::to_string(local->owner) + " at " + text;
    }
    return text;
}

responses::NfsClient Connection::status(SteadyTime now) const {
    const auto age = std::chrono::duration_cast<std::chrono::seconds>(now - since);
    responses::NfsClient status{.address = address.ip.to_string(),
                                .port = address.port,
                                .owner = {},
                                .speaks_for = "remote",
                                .since = std::time(nullptr) - age.count(),
                                .requests = requests,
                                .errors = errors,
                                .last_error = last_error,
                                .bytes_in = bytes_in,
                                .bytes_out = bytes_out};
    if (const auto* local = std::get_if<LocalPeer>(&peer)) {
        status.owner = local->owner;
        status.speaks_for = local->owner == 0 && local->reserved_port ? "any" : "user";
    }
    return status;
}

LockClient Connection::lock_client(std::string name) const {
    LockClient client{std::move(name), address.ip, {}, "-"};
    if (const auto local = local_address(fd.get())) client.server = local->ip;
    // A connection that any user can have made speaks for its own lock manager alone.
    if (const auto* local = std::get_if<LocalPeer>(&peer)) {
        if (local->owner != 0 || !local->reserved_port) {
            client.mark = std::string(kUserMark) + std::to_string(local->owner);
        }
    } else if (!address.reserved_port()) {
        client.mark = "high";
    }
    return client;
}

}  // namespace cfsgate::gateway::nfs
