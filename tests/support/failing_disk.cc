// SPDX-License-Identifier: Apache-2.0
#include "tests/support/failing_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <string_view>
#include <utility>

namespace cfsgate::test {
namespace {

std::string name_of(int fd) {
    char path[4096] = {};
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    const ssize_t size = ::readlink(link.c_str(), path, sizeof path - 1);
    const std::string_view found(path, size > 0 ? static_cast<std::size_t>(size) : 0);
    return std::string(found.substr(found.rfind('/') + 1));
}

bool has_no_room(int fd) {
    const char* const other = room_is_taken_by;
    if (other != nullptr && ::access(other, F_OK) == 0 && name_of(fd) == "new.tree.mdb") {
        return true;
    }
    const char* const beginning = no_room_for;
    return beginning != nullptr && name_of(fd).starts_with(beginning);
}

bool tells_of_lost_pages(int fd) {
    struct stat info{};
    if (file_with_lost_pages == 0 || ::fstat(fd, &info) != 0) return false;
    ino_t inode = info.st_ino;
    return file_with_lost_pages.compare_exchange_strong(inode, 0);
}

/// How many bytes a write may have; -1 with errno where it fails.
ssize_t room_for(int fd, std::size_t bytes) {
    struct stat info{};
    if (has_no_room(fd)) {
        errno = ENOSPC;
        return -1;
    }
    if (failing_file == 0 || ::fstat(fd, &info) != 0 || info.st_ino != failing_file ||
        (writes_that_pass_bytes != 0 && bytes >= writes_that_pass_bytes) || writes_to_fail-- <= 0) {
        return static_cast<ssize_t>(bytes);
    }
    // A disk that gets full takes a part.
    if (write_error == ENOSPC && bytes > 512) return static_cast<ssize_t>(bytes / 2);
    errno = write_error;
    return -1;
}

}  // namespace
extern "C" int fdatasync(int fd) {
    if (const auto meanwhile = std::exchange(during_next_flush, {})) meanwhile();
    const int code = tells_of_lost_pages(fd) ? EIO : flush_error.load();
    if (code != 0) {
        errno = code;
        return -1;
    }
    return static_cast<int>(::syscall(SYS_fdatasync, fd));
}

extern "C" int sync_file_range(int fd, off64_t offset, off64_t bytes, unsigned flags) {
    if (tells_of_lost_pages(fd)) {
        errno = EIO;
        return -1;
    }
    return static_cast<int>(::syscall(SYS_sync_file_range, fd, offset, bytes, flags));
}

// By other names, since with _FORTIFY_SOURCE the system's headers define pread() themselves.
extern "C" ssize_t read_at(int fd, void* data, std::size_t bytes, off_t at) __asm__("pread");
extern "C" ssize_t read_at_64(int fd, void* data, std::size_t bytes, off64_t at) __asm__("pread64");
extern "C" ssize_t read_at_checked(int fd, void* data, std::size_t bytes, off_t at,
                                   std::size_t room) __asm__("__pread_chk");

extern "C" ssize_t read_at(int fd, void* data, std::size_t bytes, off_t at) {
    constexpr off_t kPageBytes = 4096;
    struct stat info{};
    if (unreadable_file != 0 && ::fstat(fd, &info) == 0 && info.st_ino == unreadable_file) {
        const off_t bad = unreadable_at;
        if (at >= bad && at < bad + kPageBytes) {
            errno = EIO;
            return -1;
        }
        // The kernel gives what comes before it.
        if (at < bad) bytes = std::min(bytes, static_cast<std::size_t>(bad - at));
    }
    return ::syscall(SYS_pread64, fd, data, bytes, at);
}

extern "C" ssize_t read_at_64(int fd, void* data, std::size_t bytes, off64_t at) {
    return read_at(fd, data, bytes, at);
}

extern "C" ssize_t read_at_checked(int fd, void* data, std::size_t bytes, off_t at,
                                   std::size_t /*room*/) {
    return read_at(fd, data, bytes, at);
}

extern "C" ssize_t pwrite(int fd, const void* data, std::size_t bytes, off_t at) {
    const ssize_t room = room_for(fd, bytes);
    if (room < 0) return room;
    return ::syscall(SYS_pwrite64, fd, data, static_cast<std::size_t>(room), at);
}

extern "C" ssize_t pwrite64(int fd, const void* data, std::size_t bytes, off64_t at) {
    return pwrite(fd, data, bytes, at);
}

extern "C" ssize_t writev(int fd, const iovec* parts, int count) {
    std::size_t bytes = 0;
    for (int i = 0; i < count; ++i) bytes += parts[i].iov_len;
    const ssize_t room = room_for(fd, bytes);
    if (room < 0) return room;
    if (static_cast<std::size_t>(room) < bytes) count = 1;
    return ::syscall(SYS_writev, fd, parts, count);
}

extern "C" int posix_fallocate(int fd, off_t offset, off_t bytes) {
    if (disk_full) return ENOSPC;
    if (::syscall(SYS_fallocate, fd, 0, offset, bytes) == 0) return 0;
    if (errno != EOPNOTSUPP) return errno;
    return ::ftruncate(fd, offset + bytes) == 0 ? 0 : errno;
}

}  // namespace cfsgate::test
