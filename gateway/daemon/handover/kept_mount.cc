// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/kept_mount.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mount.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <system_error>
#include <thread>
#include <utility>

#include "store/base/contain.h"
#include "store/base/mount_table.h"

namespace cfsgate::gateway::daemon {
namespace {

fuse::MountDescriptors copy_of(const fuse::MountDescriptors& mount) {
    return {UniqueFd(::fcntl(mount.device.get(), F_DUPFD_CLOEXEC, 0)),
            UniqueFd(::fcntl(mount.memory.get(), F_DUPFD_CLOEXEC, 0))};
}

Result<std::unique_ptr<fuse::Mount>> go_on(FileSystem& files, const std::string& before,
                                           const std::string& wanted, fuse::MountDescriptors mount,
                                           Version first, const Logger& log) {
    const std::string place = CFSGATE_TRY(to_mount_point(wanted));
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* found = find_mount(table, place);
    if (place != before || found == nullptr || !found->is_fuse()) {
        return fail(Errno::NotFound, "it is not mounted at " + place);
    }
    return fuse::Mount::take_over(files, place, std::move(mount), first, log);
}

}  // namespace

Result<std::unique_ptr<fuse::Mount>> resume_mount(FileSystem& files,
                                                  const fuse::MountDescriptors& mount,
                                                  const std::string& mount_point, Version first,
                                                  const Logger& log) {
    const std::string before = fuse::place_of(mount).value_or(mount_point);
    return contain("resuming the mount",
                   [&] { return go_on(files, before, mount_point, copy_of(mount), first, log); });
}

bool is_permanent_failure(Errno error) {
    return error == Errno::NotFound || error == Errno::NotSupported || error == Errno::StaleHandle;
}

void abort_connection(const std::string& mount_point) {
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, mount_point) : nullptr;
    if (mount == nullptr || !mount->is_fuse()) return;
    if (cut_fuse_connection(mount->device_minor)) return;
    ::umount2(mount_point.c_str(), MNT_FORCE | UMOUNT_NOFOLLOW);
}

void refuse_clients(int listener, const std::function<bool()>& proceed) {
    constexpr int kPollMs = 100;
    pollfd entry{.fd = listener, .events = POLLIN, .revents = 0};
    while (listener >= 0 && proceed()) {
        if (::poll(&entry, 1, kPollMs) <= 0) continue;
        const UniqueFd client(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
        if (!client.valid()) std::this_thread::sleep_for(std::chrono::milliseconds(kPollMs));
    }
}

void detach_leftover(const std::string& mount_point, std::uint32_t connection, const Logger& log) {
    const auto table = read_mount_table();
    const MountEntry* mount = table ? find_mount(*table, mount_point) : nullptr;
    if (mount == nullptr || !mount->is_fuse() || mount->device_minor != connection) return;
    if (::umount2(mount_point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
        log->warn("cannot unmount stale mount {}: {}; run: umount -l {}", mount_point,
                  std::generic_category().message(errno), mount_point);
    }
}

}  // namespace cfsgate::gateway::daemon
