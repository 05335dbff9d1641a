// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/doorman.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "gateway/net/listening_socket.h"
#include "gateway/net/own_address.h"

namespace cfsgate::gateway {
namespace {

/// A peer that vanished without a word is found out within about two minutes.
Status keep_alive(int socket) {
    CFSGATE_TRY(set_socket_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1));
    CFSGATE_TRY(set_socket_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 60));
    CFSGATE_TRY(set_socket_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 10));
    return set_socket_option(socket, IPPROTO_TCP, TCP_KEEPCNT, 6);
}

}  // namespace

Result<Doorman> Doorman::make(const ExportRules& rules) {
    return Doorman(rules, CFSGATE_TRY(SocketOwners::open()));
}

Result<AnyPeer> Doorman::admit(const SocketAddress& peer, const SocketAddress& local) {
    // Also for other addresses: a process of this host may come by one of its own.
    const auto owner = owners_.owner_of(peer, local);
    if (owner) return AnyPeer(LocalPeer{*owner, peer.reserved_port(), nullptr});
    if (peer.is_loopback() || peer.ip == local.ip) {
        return fail(Errno::NoAccess, "the peer's socket no longer has an owner");
    }
    const ExportRule* rule = rules_->find(peer.ip);
    if (rule == nullptr) return fail(Errno::NoAccess, "no export rule allows this address");
    // A network that a rule admits may hold addresses of this host, whose closed sockets must not
    // pass for another host's.
    if (CFSGATE_TRY(is_own_address(peer.ip))) {
        return fail(Errno::NoAccess, "the peer's socket no longer has an owner");
    }
    return AnyPeer(RemotePeer{rule, peer.reserved_port()});
}

Result<Doorman::Visitor> Doorman::admit(int socket) {
    const SocketAddress from = CFSGATE_TRY(peer_address(socket));
    auto peer = admit(from, CFSGATE_TRY(local_address(socket)));
    if (!peer) {
        return fail(peer.error().code,
                    "connection from " + from.to_string() + " refused: " + peer.error().detail);
    }
    CFSGATE_TRY(set_socket_option(socket, IPPROTO_TCP, TCP_NODELAY, 1));
    CFSGATE_TRY(keep_alive(socket));
    return Visitor{from, std::move(*peer)};
}

}  // namespace cfsgate::gateway
