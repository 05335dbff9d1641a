// SPDX-License-Identifier: Apache-2.0
// Sockets that wait for clients.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "gateway/net/socket_address.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway {

/// setsockopt() for an integer option.
Status set_socket_option(int socket, int level, int name, int value);

/// A UNIX socket. One that nobody serves any more is replaced.
/// Errors: Busy where a daemon answers there, Exists where the path is another file, NameTooLong, what the
///         system says.
Result<UniqueFd> listen_at(const std::string& path, mode_t mode);

/// Whether the address may be one that this host does not have yet.
enum class NotYet : std::uint8_t { Refuse, Allow };
/// For TCP. An IPv6 address gets no IPv4 clients. Errors: what the system says.
Result<UniqueFd> listen_at(const SocketAddress& address, NotYet missing = NotYet::Refuse);

}  // namespace cfsgate::gateway
