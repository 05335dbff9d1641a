// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/space_check.h"

#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/disk_space.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"

namespace cfsgate::gateway::daemon {
namespace {

/// A segment and its spare, an empty tree.mdb and the small files.
constexpr std::uint64_t kStartBytesMin = 4 * store::kScaledSegmentBytesMin;
/// tree.mdb, whose pages may be half empty, the snapshot, and a journal record or the next copy.
constexpr std::uint64_t kImportCopies = 4;
constexpr std::uint64_t kImportEntryBytes = 160;

std::uint64_t import_bytes(const std::string& directory) {
    const std::string file = store::config_db_path(directory);
    const auto database = store::read_config_db(file);
    // It is missing, or changes too fast to be copied.
    if (!database) {
        return kImportCopies * (store::file_bytes(file) + store::file_bytes(file + "-wal"));
    }
    std::uint64_t bytes = 0;
    for (const Entry& entry : database->entries) {
        bytes += kImportEntryBytes + entry.inode.name.size() + entry.content.size();
    }
    return kImportCopies * bytes;
}

}  // namespace

Status check_start_space(const std::string& directory, bool imports_config_db) {
    if (::access(directory.c_str(), W_OK) != 0) {
        return fail_posix(errno, "cannot write to " + directory);
    }
    const auto space = store::disk_space(directory);
    if (!space) return {};
    std::uint64_t needed = kStartBytesMin;
    if (imports_config_db) {
        // The state that the import replaces is kept as a snapshot.
        needed +=
            import_bytes(directory) + store::file_bytes(directory + "/" + store::kTreeFileName);
    }
    // The daemon runs as root, and can start on a file system that df shows as full.
    if (space->free >= needed) return {};
    return fail(Errno::NoSpace,
                "not enough free space in " + directory + ": a start needs " +
                    std::to_string((needed + 1023) / 1024) + " KiB, " +
                    std::to_string(space->free / 1024) +
                    " KiB are available; free some space or enlarge the file system");
}

}  // namespace cfsgate::gateway::daemon
