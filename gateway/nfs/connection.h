// SPDX-License-Identifier: Apache-2.0
// The event loop's state of one connection.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/net/stream_loop.h"
#include "gateway/nfs/adapter.h"
#include "gateway/nfs/lock_clients.h"
#include "gateway/nfs/record_reader.h"
#include "gateway/nfs/server.h"

namespace cfsgate::gateway::nfs {

/// The caller of each credential; kept, since a client sends the same ones over and over.
struct KnownCredential {
    std::string credential;
    ServedAsPtr as;  ///< null: refused
    rpc2_auth_stat refusal = RPC2_AUTH_OK;
    std::string key_part;  ///< of a request's key
};

/// On the loop's thread only.
struct Connection final : Stream {
    Connection(std::uint64_t number, UniqueFd socket, SocketAddress from, AnyPeer who,
               RecordLimits limits, SteadyTime now);

    const SocketAddress address;
    const std::string ip;  ///< of the address, as text
    AnyPeer peer;
    bool waiting_for_groups = false;
    SteadyTime groups_from;  ///< when they were asked for
    std::vector<KnownCredential> credentials;
    RecordReader reader;
    bool said_beyond = false;

    std::uint64_t requests = 0;
    std::uint64_t errors = 0;
    std::string last_error;

    std::size_t memory() const override { return Stream::memory() + reader.held_bytes(); }
    bool in_record() const override { return reader.partial(); }
    /// Names this client among others in a request's key, over reconnects.
    std::string client_key() const;
    std::string describe() const override;
    responses::NfsClient status(SteadyTime now) const;
    /// The client for the lock manager, by the name that it gives itself.
    LockClient lock_client(std::string name) const;
};

}  // namespace cfsgate::gateway::nfs
