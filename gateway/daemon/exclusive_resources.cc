// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/exclusive_resources.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>

#include "gateway/daemon/handover/mount_point.h"
#include "gateway/ipc/listener.h"
#include "store/base/unique_fd.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Any user can take the name, so only a listener that runs as root prevents the start.
Status check_ipc_service(const std::string& service) {
    const auto listener = ipc::find_listener(service);
    if (!listener || listener->uid != 0) return {};
    return fail(Errno::Busy, "another process already provides the IPC service " + service +
                                 "; stop it, or choose another name (--ipc)");
}

Status check_control_socket(const std::string& path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    // No daemon can listen on such a path; binding it reports the error.
    if (path.size() >= sizeof address.sun_path) return {};
    path.copy(&address.sun_path[0], path.size());
    const UniqueFd probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!probe.valid()) return fail_posix(errno, "cannot probe " + path);
    const auto* const peer = reinterpret_cast<const sockaddr*>(&address);
    if (::connect(probe.get(), peer, sizeof address) != 0 && errno != EAGAIN) return {};
    return fail(
        Errno::Busy,
        path + ": another daemon is listening on this socket; stop it, or choose another path");
}

}  // namespace

Status check_unused(const ExclusiveResources& resources, Prober& prober) {
    if (!resources.ipc_service.empty()) CFSGATE_TRY(check_ipc_service(resources.ipc_service));
    if (!resources.mount_point.empty()) {
        CFSGATE_TRY(check_mount_point(resources.mount_point, prober));
    }
    return check_control_socket(resources.control_socket);
}

}  // namespace cfsgate::gateway::daemon
