// SPDX-License-Identifier: Apache-2.0
#include "gateway/net/listening_socket.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace cfsgate::gateway {
namespace {

constexpr int kPeersWaitingMax = 1024;

Result<sockaddr_un> to_address(const std::string& path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path.size() >= sizeof(address.sun_path)) {
        return fail(Errno::NameTooLong, path + ": socket path is too long; choose another path");
    }
    std::memcpy(&address.sun_path[0], path.data(), path.size());
    return address;
}

const sockaddr* generic(const sockaddr_un& address) {
    return static_cast<const sockaddr*>(static_cast<const void*>(&address));
}

UniqueFd new_socket(int family) {
    return UniqueFd(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

/// Removes the socket of a daemon that has ended, and nothing else.
Status remove_stale(const std::string& path, const sockaddr_un& address) {
    struct stat status{};
    if (::lstat(path.c_str(), &status) != 0) {
        return errno == ENOENT ? Status{} : fail_posix(errno, path + ": stat");
    }
    if (!S_ISSOCK(status.st_mode)) {
        return fail(Errno::Exists,
                    path + ": exists and is not a socket; remove it, or choose another path");
    }
    const UniqueFd probe = new_socket(AF_UNIX);
    if (!probe.valid()) return fail_posix(errno, path + ": socket");
    if (::connect(probe.get(), generic(address), sizeof(address)) == 0 || errno == EAGAIN) {
        return fail(
            Errno::Busy,
            path + ": another daemon is listening on this socket; stop it, or choose another path");
    }
    if (errno == ECONNREFUSED && ::unlink(path.c_str()) != 0) {
        return fail_posix(errno, path + ": cannot remove the stale socket");
    }
    return {};
}

}  // namespace

Status set_socket_option(int socket, int level, int name, int value) {
    if (::setsockopt(socket, level, name, &value, sizeof(value)) == 0) return {};
    return fail_posix(errno, "setsockopt");
}

Result<UniqueFd> listen_at(const std::string& path, mode_t mode) {
    const sockaddr_un address = CFSGATE_TRY(to_address(path));
    CFSGATE_TRY(remove_stale(path, address));
    UniqueFd socket = new_socket(AF_UNIX);
    if (!socket.valid()) return fail_posix(errno, path + ": socket");
    if (::bind(socket.get(), generic(address), sizeof(address)) != 0) {
        return fail_posix(errno, path + ": bind");
    }
    // Nobody can connect before listen(), so the mode is right from the start.
    if (::chmod(path.c_str(), mode) != 0) return fail_posix(errno, path + ": chmod");
    if (::listen(socket.get(), kPeersWaitingMax) != 0) return fail_posix(errno, path + ": listen");
    return socket;
}

Result<UniqueFd> listen_at(const SocketAddress& address, NotYet missing) {
    socklen_t size = 0;
    const sockaddr_storage raw = address.to_sockaddr(size);
    UniqueFd socket = new_socket(raw.ss_family);
    if (!socket.valid()) return fail_posix(errno, "socket");
    CFSGATE_TRY(set_socket_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1));
    if (raw.ss_family == AF_INET6)
        CFSGATE_TRY(set_socket_option(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1));
    if (missing == NotYet::Allow)
        CFSGATE_TRY(set_socket_option(socket.get(), IPPROTO_IP, IP_FREEBIND, 1));
    const auto* const generic_address =
        static_cast<const sockaddr*>(static_cast<const void*>(&raw));
    if (::bind(socket.get(), generic_address, size) != 0) return fail_posix(errno, "bind");
    if (::listen(socket.get(), kPeersWaitingMax) != 0) return fail_posix(errno, "listen");
    return socket;
}

}  // namespace cfsgate::gateway
