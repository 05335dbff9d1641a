// SPDX-License-Identifier: Apache-2.0
#include "clients/host/mount_place.h"

#include <sys/stat.h>

#include <cerrno>

#include "store/base/mount_table.h"

namespace cfsgate::clients {
namespace {

Status check_directory(const std::string& place) {
    struct stat found{};
    if (::stat(place.c_str(), &found) != 0) return fail_posix(errno, place);
    if (!S_ISDIR(found.st_mode)) return fail(Errno::NotDirectory, place + ": not a directory");
    return {};
}

}  // namespace

Result<std::string> free_place(const std::string& directory) {
    std::string place = CFSGATE_TRY(to_mount_point(directory));
    // First of all: a directory below a dead mount may hang whoever touches it.
    const MountTable table = CFSGATE_TRY(read_mount_table());
    if (const MountEntry* mount = find_mount(table, place)) {
        return fail(Errno::Busy,
                    place + ": already mounted from " + mount->source + " (" + mount->type + ")");
    }
    CFSGATE_TRY(check_directory(place));
    return place;
}

}  // namespace cfsgate::clients
