// SPDX-License-Identifier: Apache-2.0
// Replaces the C library's file calls for this program and its libraries, LMDB and SQLite included.
// A call on the simulated disk can suffer the armed fault, and is recorded in the IoTrace.
// SimulatedDisk::cut_power() detects a change that was made by a call missing here.
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "tests/random/io_trace.h"

namespace cfsgate::sequences {
namespace {

using Type = IoEvent::Type;

constexpr std::size_t kShortWriteBytesMin = 1024;

struct stat status_at(int directory, const char* path, int flags = AT_SYMLINK_NOFOLLOW) {
    struct stat status{};
    ::syscall(SYS_newfstatat, directory, path, &status, flags);
    return status;
}
auto status_of(int fd) { return status_at(fd, "", AT_EMPTY_PATH); }

/// Empty if there is no trace, or for a descriptor that is neither a file nor a directory.
std::string path_of(int fd) {
    if (IoTrace::active() == nullptr) return {};
    const mode_t mode = status_of(fd).st_mode;
    if (!S_ISREG(mode) && !S_ISDIR(mode)) return {};
    std::array<char, PATH_MAX> path;  // NOLINT(*-member-init): the kernel fills it
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    const ssize_t size = ::readlink(link.c_str(), path.data(), path.size());
    return {path.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

std::string path_at(int directory, const char* path) {
    if (IoTrace::active() == nullptr) return {};
    return directory == AT_FDCWD || *path == '/' ? path : path_of(directory) + "/" + path;
}

/// One intercepted call. It holds the trace's lock if the path is on the simulated disk.
class Call {
public:
    Call(std::string_view name, std::string path, IoAccess access) : path_(std::move(path)) {
        IoTrace* const trace = IoTrace::active();
        if (trace == nullptr || !trace->covers(path_)) return;
        trace_ = trace;
        trace_->lock();
        error_ = trace_->admit(name, path_, access);
    }
    ~Call() {
        if (trace_ != nullptr) trace_->unlock();
        errno = error_ != 0 ? error_ : errno_before_;
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    bool traced() const { return trace_ != nullptr; }
    int error() const { return error_; }
    void succeed() { error_ = 0; }
    const std::string& path() const { return path_; }

    template <class... Arguments>
    int run(long number, Arguments... arguments) {
        if (error_ != 0) return -1;
        const long result = ::syscall(number, arguments...);
        if (result < 0) error_ = errno;
        return static_cast<int>(result);
    }

    /// Has no effect if the call failed.
    void record(const IoEvent& event) const {
        if (traced() && error_ == 0) trace_->record(event);
    }
    void record_failed_flush(int fd) const {
        if (traced()) trace_->record({.type = Type::FailedFlush, .inode = status_of(fd).st_ino});
    }
    void record_link() const {
        if (!traced()) return;
        record({.type = Type::Link,
                .inode = status_at(AT_FDCWD, path_.c_str()).st_ino,
                .directory = directory_of(path_),
                .name = name_of(path_)});
    }
    void record_size(int fd) const {
        if (!traced()) return;
        const struct stat status = status_of(fd);
        record({.type = Type::Resize,
                .inode = status.st_ino,
                .offset = static_cast<std::uint64_t>(status.st_size)});
    }
    /// A power failure may bring the file back, with the same inode number.
    void preserve_file() const {
        if (!traced() || error_ != 0) return;
        const struct stat status = status_at(AT_FDCWD, path_.c_str());
        if (!S_ISREG(status.st_mode)) return;
        const std::string kept = trace_->removed() + "/" + std::to_string(status.st_ino);
        ::syscall(SYS_linkat, AT_FDCWD, path_.c_str(), AT_FDCWD, kept.c_str(), 0);
    }

    static std::uint64_t directory_of(const std::string& path) {
        return status_at(AT_FDCWD, path.substr(0, path.rfind('/')).c_str()).st_ino;
    }
    static std::string_view name_of(std::string_view path) {
        return path.substr(path.rfind('/') + 1);
    }

private:
    int errno_before_ = errno;
    std::string path_;
    IoTrace* trace_ = nullptr;
    int error_ = 0;
};

int open_at(int directory, const char* path, int flags, mode_t mode) {
    const IoTrace* const trace = IoTrace::active();
    if (trace != nullptr && std::string_view(path) == "/proc/sys/kernel/random/boot_id") {
        path = trace->boot_id().c_str();
    }
    const bool unnamed = (flags & O_TMPFILE) == O_TMPFILE;
    const bool creates = (flags & O_CREAT) != 0 && status_at(directory, path).st_ino == 0;
    const IoAccess other = (flags & O_TRUNC) != 0 ? IoAccess::Release : IoAccess::Read;
    Call call("open", path_at(directory, path), creates || unnamed ? IoAccess::Allocate : other);
    const int fd = call.run(SYS_openat, directory, path, flags, mode);
    if (creates || unnamed) call.record({.type = Type::NewFile, .inode = status_of(fd).st_ino});
    if (creates) call.record_link();
    if ((flags & O_TRUNC) != 0) call.record_size(fd);
    return fd;
}

/// `offset`: -1 for the file position.
ssize_t write_at(int fd, std::string_view data, off_t offset) {
    Call call("write", path_of(fd), IoAccess::Allocate);
    if (call.error() == ENOSPC && data.size() >= kShortWriteBytesMin) {
        call.succeed();
        data = data.substr(0, data.size() / 2);
    }
    const int count = offset < 0 ? call.run(SYS_write, fd, data.data(), data.size())
                                 : call.run(SYS_pwrite64, fd, data.data(), data.size(), offset);
    if (!call.traced() || count <= 0) return count;
    if (offset < 0) offset = ::lseek(fd, 0, SEEK_CUR) - count;
    call.record({.type = Type::Write,
                 .inode = status_of(fd).st_ino,
                 .offset = static_cast<std::uint64_t>(offset),
                 .data = data.substr(0, static_cast<std::size_t>(count))});
    return count;
}

ssize_t write_parts(int fd, const iovec* parts, int count, off_t offset) {
    std::string data;
    for (int i = 0; i < count; ++i) {
        data.append(static_cast<const char*>(parts[i].iov_base), parts[i].iov_len);
    }
    return write_at(fd, data, offset);
}

ssize_t read_at(int fd, void* data, std::size_t size, off_t offset) {
    Call call("read", path_of(fd), IoAccess::Read);
    return offset < 0 ? call.run(SYS_read, fd, data, size)
                      : call.run(SYS_pread64, fd, data, size, offset);
}

/// The simulated disk needs no real flush.
int flush(int fd) {
    Call call("fsync", path_of(fd), IoAccess::Allocate);
    if (!call.traced()) return call.run(SYS_fsync, fd);
    if (call.error() != 0) call.record_failed_flush(fd);
    call.record({.type = Type::Flush, .inode = status_of(fd).st_ino});
    return call.error() == 0 ? 0 : -1;
}

int resize(int fd, off_t size) {
    Call call("ftruncate", path_of(fd), IoAccess::Release);
    const int result = call.run(SYS_ftruncate, fd, size);
    call.record_size(fd);
    return result;
}

int allocate(int fd, int mode, off_t offset, off_t size) {
    Call call("fallocate", path_of(fd), IoAccess::Allocate);
    // Space beyond the end is not observable, and tmpfs would take long to zero it.
    if (call.traced() && mode == FALLOC_FL_KEEP_SIZE) return call.error() == 0 ? 0 : -1;
    const int result = call.run(SYS_fallocate, fd, mode, offset, size);
    call.record_size(fd);
    return result;
}

int rename_at(int from_directory, const char* from, int to_directory, const char* to,
              unsigned flags) {
    Call call("rename", path_at(to_directory, to), IoAccess::Allocate);
    const std::string source = path_at(from_directory, from);
    call.preserve_file();
    const int result = call.run(SYS_renameat2, from_directory, from, to_directory, to, flags);
    if (!call.traced()) return result;
    call.record({.type = Type::Rename,
                 .directory = Call::directory_of(source),
                 .new_directory = Call::directory_of(call.path()),
                 .name = Call::name_of(source),
                 .data = Call::name_of(call.path())});
    return result;
}

int link_at(int from_directory, const char* from, int to_directory, const char* to, int flags) {
    Call call("link", path_at(to_directory, to), IoAccess::Allocate);
    const int result = call.run(SYS_linkat, from_directory, from, to_directory, to, flags);
    call.record_link();
    return result;
}

int unlink_at(int directory, const char* path, int flags) {
    Call call("unlink", path_at(directory, path), IoAccess::Release);
    call.preserve_file();
    const int result = call.run(SYS_unlinkat, directory, path, flags);
    if (!call.traced()) return result;
    call.record({.type = Type::Unlink,
                 .directory = Call::directory_of(call.path()),
                 .name = Call::name_of(call.path())});
    return result;
}

int remove_entry(const char* path) {
    return unlink_at(AT_FDCWD, path, S_ISDIR(status_at(AT_FDCWD, path).st_mode) ? AT_REMOVEDIR : 0);
}

int make_directory_at(int directory, const char* path, mode_t mode) {
    Call call("mkdir", path_at(directory, path), IoAccess::Allocate);
    const int result = call.run(SYS_mkdirat, directory, path, mode);
    call.record({.type = Type::NewDirectory, .inode = status_at(directory, path).st_ino});
    call.record_link();
    return result;
}

int stat_at(int directory, const char* path, struct stat* status, int flags) {
    Call call("stat", path_at(directory, path), IoAccess::Read);
    return call.run(SYS_newfstatat, directory, path, status, flags);
}

/// Hides the link that Call::preserve_file() adds.
int stat_descriptor(int fd, struct stat* status) {
    const auto result = static_cast<int>(::syscall(SYS_fstat, fd, status));
    const IoTrace* const trace = IoTrace::active();
    if (result != 0 || trace == nullptr) return result;
    const std::string kept = trace->removed() + "/" + std::to_string(status->st_ino);
    if (status_at(AT_FDCWD, kept.c_str()).st_dev == status->st_dev) --status->st_nlink;
    return 0;
}

DIR* open_directory(const char* path) {
    const int fd = open_at(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    return fd < 0 ? nullptr : ::fdopendir(fd);
}

/// Replaces the six final characters with a number that makes `create` succeed.
template <class Create>
int create_unique(char* pattern, Create create) {
    constexpr std::size_t kDigits = 6;
    char* const digits = pattern + std::string_view(pattern).size() - kDigits;
    for (auto number = static_cast<unsigned>(::getpid());; ++number) {
        std::to_string(1'000'000 + number % 1'000'000).copy(digits, kDigits, 1);
        const int result = create();
        if (result >= 0 || errno != EEXIST) return result;
    }
}

int open_temporary(char* pattern, int flags) {
    return create_unique(pattern, [&] {
        return open_at(AT_FDCWD, pattern, flags | O_RDWR | O_CREAT | O_EXCL, 0600);
    });
}

char* make_temporary_directory(char* pattern) {
    const auto create = [&] { return make_directory_at(AT_FDCWD, pattern, 0700); };
    return create_unique(pattern, create) == 0 ? pattern : nullptr;
}

std::string_view view_of(const void* data, std::size_t size) {
    return {static_cast<const char*>(data), size};
}

}  // namespace

// The C++ names differ from the symbols, because the system headers define some of these functions
// inline when _FORTIFY_SOURCE is set.
#define CFSGATE_INTERCEPT(type, symbol, parameters, result)         \
    extern "C" type intercept_##symbol parameters __asm__(#symbol); \
    extern "C" type intercept_##symbol parameters { return result; }
#define CFSGATE_INTERCEPT_64(type, symbol, parameters, result) \
    CFSGATE_INTERCEPT(type, symbol, parameters, result)        \
    CFSGATE_INTERCEPT(type, symbol##64, parameters, result)

using Path = const char*;

// clang-format off
CFSGATE_INTERCEPT_64(int, open, (Path p, int f, mode_t m), open_at(AT_FDCWD, p, f, m))
CFSGATE_INTERCEPT_64(int, openat, (int d, Path p, int f, mode_t m), open_at(d, p, f, m))
CFSGATE_INTERCEPT(DIR*, opendir, (Path p), open_directory(p))
CFSGATE_INTERCEPT(int, mkostemp, (char* p, int f), open_temporary(p, f))
CFSGATE_INTERCEPT(int, mkstemp, (char* p), open_temporary(p, 0))
CFSGATE_INTERCEPT(char*, mkdtemp, (char* p), make_temporary_directory(p))
CFSGATE_INTERCEPT(ssize_t, read, (int fd, void* b, size_t n), read_at(fd, b, n, -1))
CFSGATE_INTERCEPT_64(ssize_t, pread, (int fd, void* b, size_t n, off_t o), read_at(fd, b, n, o))
CFSGATE_INTERCEPT(ssize_t, write, (int fd, const void* b, size_t n), write_at(fd, view_of(b, n), -1))
CFSGATE_INTERCEPT_64(ssize_t, pwrite, (int fd, const void* b, size_t n, off_t o), write_at(fd, view_of(b, n), o))
CFSGATE_INTERCEPT(ssize_t, writev, (int fd, const iovec* v, int n), write_parts(fd, v, n, -1))
CFSGATE_INTERCEPT_64(ssize_t, pwritev, (int fd, const iovec* v, int n, off_t o), write_parts(fd, v, n, o))
CFSGATE_INTERCEPT(int, fsync, (int fd), flush(fd))
CFSGATE_INTERCEPT(int, fdatasync, (int fd), flush(fd))
CFSGATE_INTERCEPT_64(int, ftruncate, (int fd, off_t n), resize(fd, n))
CFSGATE_INTERCEPT_64(int, fallocate, (int fd, int m, off_t o, off_t n), allocate(fd, m, o, n))
CFSGATE_INTERCEPT_64(int, posix_fallocate, (int fd, off_t o, off_t n), allocate(fd, 0, o, n) == 0 ? 0 : errno)
CFSGATE_INTERCEPT(int, rename, (Path p, Path q), rename_at(AT_FDCWD, p, AT_FDCWD, q, 0))
CFSGATE_INTERCEPT(int, renameat, (int d, Path p, int e, Path q), rename_at(d, p, e, q, 0))
CFSGATE_INTERCEPT(int, renameat2, (int d, Path p, int e, Path q, unsigned f), rename_at(d, p, e, q, f))
CFSGATE_INTERCEPT(int, link, (Path p, Path q), link_at(AT_FDCWD, p, AT_FDCWD, q, 0))
CFSGATE_INTERCEPT(int, linkat, (int d, Path p, int e, Path q, int f), link_at(d, p, e, q, f))
CFSGATE_INTERCEPT(int, unlink, (Path p), unlink_at(AT_FDCWD, p, 0))
CFSGATE_INTERCEPT(int, unlinkat, (int d, Path p, int f), unlink_at(d, p, f))
CFSGATE_INTERCEPT(int, rmdir, (Path p), unlink_at(AT_FDCWD, p, AT_REMOVEDIR))
CFSGATE_INTERCEPT(int, remove, (Path p), remove_entry(p))
CFSGATE_INTERCEPT(int, mkdir, (Path p, mode_t m), make_directory_at(AT_FDCWD, p, m))
CFSGATE_INTERCEPT(int, mkdirat, (int d, Path p, mode_t m), make_directory_at(d, p, m))
CFSGATE_INTERCEPT(int, fstat, (int fd, struct stat* s), stat_descriptor(fd, s))
// Not stat64, which SQLite calls: it takes any error for a missing file.
CFSGATE_INTERCEPT(int, stat, (Path p, struct stat* s), stat_at(AT_FDCWD, p, s, 0))
CFSGATE_INTERCEPT(int, lstat, (Path p, struct stat* s), stat_at(AT_FDCWD, p, s, AT_SYMLINK_NOFOLLOW))
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): _FORTIFY_SOURCE's symbols
CFSGATE_INTERCEPT(int, __open_2, (Path p, int f), open_at(AT_FDCWD, p, f, 0))
CFSGATE_INTERCEPT(int, __open64_2, (Path p, int f), open_at(AT_FDCWD, p, f, 0))
CFSGATE_INTERCEPT(ssize_t, __read_chk, (int fd, void* b, size_t n, size_t), read_at(fd, b, n, -1))
CFSGATE_INTERCEPT(ssize_t, __pread_chk, (int fd, void* b, size_t n, off_t o, size_t), read_at(fd, b, n, o))
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
// clang-format on

}  // namespace cfsgate::sequences
