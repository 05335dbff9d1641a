// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/shared_index.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <mutex>

#include <sqlite3.h>

namespace cfsgate::store::sqlite {
namespace {

void* map_and_reserve(void* address, std::size_t bytes, int access, int flags, int fd,
                      off_t offset) {
    void* const memory = ::mmap(address, bytes, access, flags, fd, offset);
    if (memory == MAP_FAILED || (access & PROT_WRITE) == 0) return memory;
    // EFAULT stands for the SIGBUS that a write would have raised.
    if (::madvise(memory, bytes, MADV_POPULATE_WRITE) == 0 || errno != EFAULT) return memory;
    ::munmap(memory, bytes);
    errno = ENOSPC;
    return MAP_FAILED;
}

/// As root, SQLite sets the owner of the WAL whenever it opens it. The new ctime would make the WAL
/// look like a member of an unpacked archive (leftover_files.h).
int change_owner_if_different(int fd, uid_t user, gid_t group) {
    struct stat info{};
    if (::fstat(fd, &info) == 0 && info.st_uid == user && info.st_gid == group) return 0;
    return ::fchown(fd, user, group);
}

}  // namespace

void reserve_space_for_mappings() {
    static std::once_flag installed;
    std::call_once(installed, [] {
        sqlite3_vfs* const vfs = sqlite3_vfs_find(nullptr);
        // Without a VFS, opening the database fails.
        if (vfs == nullptr) return;
        vfs->xSetSystemCall(vfs, "mmap", reinterpret_cast<sqlite3_syscall_ptr>(&map_and_reserve));
        vfs->xSetSystemCall(vfs, "fchown",
                            reinterpret_cast<sqlite3_syscall_ptr>(&change_owner_if_different));
    });
}

}  // namespace cfsgate::store::sqlite
