// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/listener.h"

#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace cfsgate::gateway::ipc {
namespace {

/// libqb clients look for the socket in the file system while this file exists.
constexpr const char* kForceFiles = "/etc/libqb/force-filesystem-sockets";

bool is_in_files() {
    struct stat info{};
    return ::stat(kForceFiles, &info) == 0;
}

/// In the abstract name space the whole address counts, zeros included.
sockaddr_un address_of(const std::string& service) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (is_in_files()) {
        ("/var/run/" + service).copy(address.sun_path, sizeof address.sun_path - 1);
    } else {
        service.copy(address.sun_path + 1, sizeof address.sun_path - 2);
    }
    return address;
}

const sockaddr* generic(const sockaddr_un& address) {
    return reinterpret_cast<const sockaddr*>(&address);
}

UniqueFd new_socket() {
    return UniqueFd(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

}  // namespace

Result<UniqueFd> listen_as(const std::string& service) {
    const std::string what = "IPC service " + service;
    UniqueFd listener = new_socket();
    if (!listener.valid()) return fail_posix(errno, "socket");
    const sockaddr_un address = address_of(service);
    const bool in_files = address.sun_path[0] != '\0';
    if (in_files) ::unlink(address.sun_path);
    if (::bind(listener.get(), generic(address), sizeof address) != 0) {
        if (errno == EADDRINUSE) return fail(Errno::Busy, what + ": the name is already in use");
        return fail_posix(errno, what);
    }
    if (in_files && ::chmod(address.sun_path, 0777) != 0) return fail_posix(errno, what);
    const int on = 1;  // connections inherit it
    if (::setsockopt(listener.get(), SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
        ::listen(listener.get(), SOMAXCONN) != 0) {
        return fail_posix(errno, what);
    }
    return listener;
}

bool take_over_listener(const UniqueFd& socket, const std::string& service) {
    sockaddr_un name{};
    socklen_t size = sizeof name;
    int listens = 0;
    socklen_t listens_size = sizeof listens;
    const sockaddr_un wanted = address_of(service);
    return socket.valid() &&
           ::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&name), &size) == 0 &&
           std::memcmp(&name, &wanted, sizeof name) == 0 &&
           ::getsockopt(socket.get(), SOL_SOCKET, SO_ACCEPTCONN, &listens, &listens_size) == 0 &&
           listens != 0 &&
           // Once more, so that clients are told of this process, and not of one that has ended.
           ::listen(socket.get(), SOMAXCONN) == 0;
}

std::optional<ucred> find_listener(const std::string& service) {
    const UniqueFd probe = new_socket();
    const sockaddr_un address = address_of(service);
    ucred process{};
    socklen_t size = sizeof process;
    if (!probe.valid() || ::connect(probe.get(), generic(address), sizeof address) != 0 ||
        ::getsockopt(probe.get(), SOL_SOCKET, SO_PEERCRED, &process, &size) != 0) {
        return {};
    }
    return process;
}

}  // namespace cfsgate::gateway::ipc
