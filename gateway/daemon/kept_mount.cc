// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/kept_mount.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "gateway/daemon/patience.h"
#include "store/base/contain.h"
#include "store/base/mount_table.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Longer than a store takes to be built anew, and the cluster to come.
constexpr std::chrono::seconds kMountPatience{20};

/// Ends the connection: whoever waits for the mount gets an error. It stays, dead, so that nobody writes below it.
void cut(const std::string& mount_point) {
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, mount_point) : nullptr;
    if (mount == nullptr || !mount->is_fuse()) return;
    if (cut_fuse_connection(mount->device_minor)) return;
    ::umount2(mount_point.c_str(), MNT_FORCE | UMOUNT_NOFOLLOW);
}

/// Clients that wait for an answer get the end of their connection, so that none waits for ever. The socket stays,
/// so that nobody else gets its name.
void refuse_clients(int listener, const std::stop_token& served) {
    constexpr int kBetweenLooksMs = 100;
    pollfd entry{.fd = listener, .events = POLLIN, .revents = 0};
    while (listener >= 0 && !served.stop_requested()) {
        if (::poll(&entry, 1, kBetweenLooksMs) <= 0) continue;
        const UniqueFd client(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
        if (!client.valid())
            std::this_thread::sleep_for(std::chrono::milliseconds(kBetweenLooksMs));
    }
}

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
    fuse::MountOptions options;
    options.mount_point = place;
    return fuse::Mount::take_over(files, std::move(options), std::move(mount), first, log);
}

/// Whether a mount cannot be served on by anybody, or not with this store.
bool is_for_good(Errno why) {
    return why == Errno::NotFound || why == Errno::NotSupported || why == Errno::StaleHandle;
}

}  // namespace

bool KeptMount::limit_patience(const std::string& mount_point,
                               const std::atomic<const char*>& doing, const Logger& log) {
    // Other processes may have tried before this one.
    const auto waited = fuse::unserved_for(descriptors_);
    const auto limit = patience("CFSGATE_MOUNT_PATIENCE", kMountPatience);
    const auto left =
        std::max(std::chrono::milliseconds(limit) - waited, std::chrono::milliseconds(0));
    const int ipc_clients = store_.look_at(kIpcDescriptor);
    patience_ = std::jthread([=, &doing](const std::stop_token& served) {
        std::mutex mutex;
        std::condition_variable_any changed;
        std::unique_lock lock(mutex);
        const auto is_served = [&] { return served.stop_requested(); };
        if (changed.wait_for(lock, served, left, is_served)) return;
        log->error(
            "mount handover timed out on {} after {} s; failing pending requests (startup phase: "
            "{})",
            mount_point, limit.count(), doing.load());
        cut(mount_point);
        refuse_clients(ipc_clients, served);
    });
    return left.count() > 0;
}

Result<std::unique_ptr<fuse::Mount>> KeptMount::take_over(FileSystem& files,
                                                          const std::string& mount_point,
                                                          Version first, bool others_can,
                                                          const Logger& log) {
    if (!is_there()) return nullptr;
    const std::string before = fuse::place_of(descriptors_).value_or(mount_point);
    auto taken = contain("resuming the mount", [&] {
        return go_on(files, before, mount_point, copy_of(descriptors_), first, log);
    });
    if (taken) {
        log->info("mount handover complete on {}", before);
        return taken;
    }
    if (others_can && !is_for_good(taken.error().code)) return taken;
    log->warn("mount handover failed on {}; aborting the old mount: {}", before,
              taken.error().detail);
    drop();
    ended_.memory = std::move(descriptors_.memory);
    descriptors_ = {};
    ::umount2(before.c_str(), MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW);
    return nullptr;
}

void KeptMount::served() {
    patience_ = {};
    descriptors_ = {};
    if (ended_.memory.valid()) fuse::name_server(ended_, ::getpid());
    ended_ = {};
}

KeptFiles KeptMount::files() const {
    if (!is_there()) return {};
    return {{kMountDescriptor, descriptors_.device.get()},
            {kMountMemoryDescriptor, descriptors_.memory.get()}};
}

void KeptMount::keep(const fuse::Mount& mount, const Logger& log) const {
    if (!store_.works()) return;
    const auto descriptors = mount.descriptors();
    if (!descriptors)
        return log->warn("mount handover unavailable: {}; a restart will interrupt the mount",
                         descriptors.error().detail);
    store_.keep(kMountDescriptor, descriptors->device.get());
    store_.keep(kMountMemoryDescriptor, descriptors->memory.get());
}

void KeptMount::drop() const {
    if (!store_.works()) return;
    store_.drop(kMountDescriptor);
    store_.drop(kMountMemoryDescriptor);
}

}  // namespace cfsgate::gateway::daemon
