// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/mount_point.h"

#include <sys/mount.h>

#include <cerrno>
#include <filesystem>

#include "gateway/daemon/handover/loopback_mount.h"
#include "store/base/directories.h"
#include "store/base/mount_table.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::milliseconds kProbeDeadline{5000};
// Nobody looks again after this one. Within TimeoutStopSec= of the unit.
constexpr std::chrono::milliseconds kLastProbeDeadline{10000};
constexpr int kStackedMountsMax = 64;

Status detach_mount(const MountEntry& mount) {
    // Calls on an NFS mount would otherwise keep waiting.
    const int force = mount.is_fuse() ? 0 : MNT_FORCE;
    if (::umount2(mount.mount_point.c_str(), force | MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
        return fail_posix(errno, mount.mount_point + ": cannot unmount the stale mount");
    }
    return {};
}

Status detach_dead_mount(const MountEntry& mount, const Logger& log) {
    CFSGATE_TRY(detach_mount(mount));
    log->warn("unmounted stale mount {} left by {} daemon", mount.mount_point,
              mount.is_fuse() ? "a crashed" : "an earlier");
    return {};
}

Status refuse_living_mount(const MountEntry& mount, Probe found) {
    const std::string number = std::to_string(mount.device_minor);
    std::string text = mount.mount_point + ": another file system (" + mount.type +
                       ", FUSE connection " + number + ") is mounted there";
    text += found == Probe::NoAnswer
                ? " and is not responding; abort it: cfsgate abort --mount " + mount.mount_point
                : "; stop its daemon, or unmount it: umount " + mount.mount_point;
    return fail(Errno::Busy, std::move(text));
}

Status check_foreign(const MountEntry& mount, Probe found) {
    if (found == Probe::Answers) return {};
    return fail(Errno::Busy,
                mount.mount_point + ": a file system of type " + mount.type +
                    (found == Probe::NotEmpty ? " with content" : "") +
                    " is mounted there; unmount it, or choose another mount point (--mount)");
}

/// Succeeds for the mount of a dead daemon and for an empty file system of another type.
Status check_existing_mount(const MountEntry& mount, Prober& prober) {
    if (is_loopback_mount(mount)) {
        if (!has_server(mount)) return {};
        return fail(Errno::Busy,
                    mount.mount_point +
                        ": another daemon serves this mount over NFS; stop it first. After a "
                        "failed start, that is: systemctl stop cfsgate-refuse-nfs");
    }
    const Probe found = prober.list(mount.mount_point, kProbeDeadline);
    if (!mount.is_fuse()) return check_foreign(mount, found);
    return found == Probe::Dead ? Status() : refuse_living_mount(mount, found);
}

void warn_of_hidden_files(const std::string& path, Probe found, const Logger& log) {
    if (found != Probe::NotEmpty) return;
    log->warn("mount point is not empty: the mount hides the contents of {}", path);
}

}  // namespace

Status check_mount_point(const std::string& path, Prober& prober) {
    const auto place = to_mount_point(path);
    if (!place)
        return place.error().code == Errno::NotFound ? Status() : tl::unexpected(place.error());
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* const mount = find_mount(table, *place);
    return mount == nullptr ? Status() : check_existing_mount(*mount, prober);
}

Result<std::string> prepare_mount_point(const std::string& path, Prober& prober,
                                        const Logger& log) {
    for (int round = 0; round < kStackedMountsMax; ++round) {
        // The table first: mkdir or stat on a mount that hangs would hang as well.
        CFSGATE_TRY(make_directory(std::filesystem::path(path).parent_path(), 0755));
        const std::string place = CFSGATE_TRY(to_mount_point(path));
        const MountTable table = CFSGATE_TRY(read_mount_table());
        const MountEntry* mount = find_mount(table, place);
        if (mount == nullptr) {
            CFSGATE_TRY(make_directory(place, 0750));
            warn_of_hidden_files(place, probe_directory(place), log);
            return place;
        }
        CFSGATE_TRY(check_existing_mount(*mount, prober));
        if (!mount->is_fuse() && !is_loopback_mount(*mount)) return place;
        CFSGATE_TRY(detach_dead_mount(*mount, log));
    }
    return fail(Errno::Busy, path + ": too many stacked mounts");
}

Status unmount_former_loopback(const std::string& path, const Logger& log) {
    const auto place = to_mount_point(path);
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* const mount = place ? find_mount(table, *place) : nullptr;
    if (mount == nullptr || !is_loopback_mount(*mount) || has_server(*mount)) return {};
    log->warn("mount-type has changed; unmounting the NFS mount");
    return detach_mount(*mount);
}

Status take_away_dead_mounts(const std::string& path, bool is_nobodys, Prober& prober,
                             const Logger& log) {
    const std::string place = CFSGATE_TRY(to_mount_point(path));
    for (int round = 0; round < kStackedMountsMax; ++round) {
        const MountTable table = CFSGATE_TRY(read_mount_table());
        const MountEntry* mount = find_mount(table, place);
        if (mount != nullptr && is_loopback_mount(*mount) && !has_server(*mount)) {
            CFSGATE_TRY(detach_dead_mount(*mount, log));
            continue;
        }
        if (mount == nullptr || !mount->is_fuse()) return {};
        const Probe found = prober.list(place, is_nobodys ? kProbeDeadline : kLastProbeDeadline);
        if (found == Probe::NoAnswer && is_nobodys) {
            log->warn("aborting stale mount {} left by a killed daemon", place);
            ::umount2(place.c_str(), MNT_FORCE | UMOUNT_NOFOLLOW);  // then it is dead
            continue;
        }
        if (found == Probe::NoAnswer) return refuse_living_mount(*mount, found);
        if (found != Probe::Dead) return {};
        CFSGATE_TRY(detach_dead_mount(*mount, log));
    }
    return fail(Errno::Busy, path + ": too many stacked mounts");
}

}  // namespace cfsgate::gateway::daemon
