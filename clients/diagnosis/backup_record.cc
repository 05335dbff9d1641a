// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/backup_record.h"

#include <fcntl.h>

#include <cerrno>

namespace cfsgate::clients {

std::string backup_marker_path(const std::string& state_directory) {
    return state_directory + "/backup-unfinished";
}

Result<UniqueFd> mark_backup_started(const std::string& state_directory) {
    const std::string path = backup_marker_path(state_directory);
    UniqueFd marker(::open(path.c_str(), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    struct flock lock{};
    lock.l_type = F_RDLCK;
    if (!marker.valid() || ::fcntl(marker.get(), F_OFD_SETLK, &lock) != 0)
        return fail_posix(errno, path);
    return marker;
}

Result<bool> has_backup_failed(const std::string& state_directory) {
    const std::string path = backup_marker_path(state_directory);
    const UniqueFd marker(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!marker.valid() && errno == ENOENT) return false;
    struct flock lock{};
    lock.l_type = F_WRLCK;
    if (!marker.valid() || ::fcntl(marker.get(), F_OFD_GETLK, &lock) != 0)
        return fail_posix(errno, path);
    return lock.l_type == F_UNLCK;
}

}  // namespace cfsgate::clients
