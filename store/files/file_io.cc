// SPDX-License-Identifier: Apache-2.0
#include "store/files/file_io.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

#include "store/base/files.h"
#include "store/base/temporary_file.h"

namespace cfsgate::store {
namespace {

/// Asks for no times. Linux makes a file's next times exact when somebody has asked for them, so each write
/// would change them, and each flush would write the inode too.
Result<FileIdentity> identity_of(int directory, const char* name, int flags,
                                 const std::string& path) {
    struct statx info{};
    if (::statx(directory, name, flags, STATX_INO, &info) != 0) return fail_posix(errno, path);
    return FileIdentity{makedev(info.stx_dev_major, info.stx_dev_minor), info.stx_ino};
}

Status make_as(const std::string& temporary_path, const std::string& directory,
               const std::string& name,
               const std::function<Status(int fd, const std::string& path)>& write) {
    TemporaryFile file(temporary_path);
    {
        // An earlier attempt may have left a file whose flush has failed.
        const UniqueFd fd = CFSGATE_TRY(create_file(temporary_path));
        CFSGATE_TRY(write(fd.get(), temporary_path));
        CFSGATE_TRY(sync_data(fd.get(), temporary_path));
    }
    const std::string path = directory + "/" + name;
    if (!file.rename_to(path, TemporaryFile::Existing::Replace)) return fail_posix(errno, path);
    return sync_directory(directory);
}

}  // namespace

Result<UniqueFd> open_file(const std::string& path, int flags, unsigned mode) {
    UniqueFd fd(::open(path.c_str(), flags | O_CLOEXEC, mode));
    if (!fd.valid()) return fail_posix(errno, path);
    return fd;
}

Result<FileIdentity> file_identity(int fd, const std::string& path) {
    return identity_of(fd, "", AT_EMPTY_PATH, path);
}

Result<FileIdentity> file_identity(const std::string& path) {
    return identity_of(AT_FDCWD, path.c_str(), 0, path);
}

std::uint64_t file_bytes(const std::string& path) {
    struct stat info{};
    return ::stat(path.c_str(), &info) == 0 ? static_cast<std::uint64_t>(info.st_size) : 0;
}

Result<std::string> read_range(int fd, std::uint64_t offset, std::size_t bytes_max,
                               const std::string& path) {
    std::string bytes(bytes_max, '\0');
    std::size_t done = 0;
    while (done < bytes.size()) {
        const ssize_t count = ::pread(fd, bytes.data() + done, bytes.size() - done,
                                      static_cast<off_t>(offset + done));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, path);
        if (count == 0) break;
        done += static_cast<std::size_t>(count);
    }
    bytes.resize(done);
    return bytes;
}

Result<std::string> read_file(const std::string& path, std::uint64_t bytes_max) {
    const UniqueFd fd = CFSGATE_TRY(open_file(path, O_RDONLY));
    struct stat info{};
    if (::fstat(fd.get(), &info) != 0) return fail_posix(errno, path);
    return read_range(fd.get(), 0, std::min(static_cast<std::uint64_t>(info.st_size), bytes_max),
                      path);
}

Result<SparseBytes> read_sparse_file(const std::string& path, std::uint64_t from) {
    constexpr std::size_t kBlockBytes = 64U << 10U;
    const UniqueFd fd = CFSGATE_TRY(open_file(path, O_RDONLY));
    const auto block = std::make_unique<std::array<char, kBlockBytes>>();
    SparseBytes found;
    found.size = from;
    while (true) {
        const ssize_t count =
            ::pread(fd.get(), block->data(), kBlockBytes - found.size % kBlockBytes,
                    static_cast<off_t>(found.size));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0 && errno == EIO) {
            found.fault = fail_posix(errno, path).value();
            found.readable = std::exchange(found.size, std::max(found.size, file_bytes(path)));
            return found;
        }
        if (count < 0) return fail_posix(errno, path);
        if (count == 0) return found;
        const std::string_view bytes(block->data(), static_cast<std::size_t>(count));
        if (!all_zero(bytes)) {
            found.bytes.resize(found.size - from, '\0');
            found.bytes.append(bytes);
        }
        found.size += bytes.size();
    }
}

bool all_zero(std::string_view bytes) {
    return bytes.empty() ||
           (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

Status write_all(int fd, std::string_view bytes, std::uint64_t offset, const std::string& path) {
    while (!bytes.empty()) {
        const ssize_t count = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, path);
        bytes.remove_prefix(static_cast<std::size_t>(count));
        offset += static_cast<std::uint64_t>(count);
    }
    return {};
}

Status sync_data(int fd, const std::string& path) {
    if (::fdatasync(fd) != 0) return fail_posix(errno, path + ": cannot flush to disk");
    return {};
}

Status sync_directory(const std::string& directory) {
    const UniqueFd fd = CFSGATE_TRY(open_file(directory, O_RDONLY | O_DIRECTORY));
    if (::fsync(fd.get()) != 0) return fail_posix(errno, directory + ": cannot flush to disk");
    return {};
}

Status write_new_file(const std::string& directory, const std::string& name,
                      const std::function<Status(int fd, const std::string& path)>& write) {
    return make_as(directory + "/new." + name, directory, name, write);
}

Status write_new_file(const std::string& directory, const std::string& name,
                      std::string_view bytes) {
    return write_new_file(directory, name, [&](int fd, const std::string& path) {
        return write_all(fd, bytes, 0, path);
    });
}

Result<UniqueFd> create_unnamed_file(const std::string& directory) {
    if (auto unnamed = open_file(directory, O_TMPFILE | O_RDWR)) return unnamed;
    // Some file systems lack O_TMPFILE.
    std::string path = directory + "/past.XXXXXX";
    UniqueFd fd(::mkostemp(path.data(), O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, path);
    CFSGATE_TRY(remove_file(path));
    return fd;
}

std::string descriptor_path(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

Status write_unlisted_file(const std::string& directory, const std::string& name,
                           const std::function<Status(int fd, const std::string& path)>& write) {
    // The directory can be replaced during the write, and its successor must get nothing.
    const UniqueFd parent = CFSGATE_TRY(open_file(directory, O_PATH | O_DIRECTORY));
    const auto remove = [&](const std::string& entry) -> Status {
        if (::unlinkat(parent.get(), entry.c_str(), 0) == 0 || errno == ENOENT) return {};
        return fail_posix(errno, directory + "/" + entry);
    };
    const auto fd = open_file(directory, O_TMPFILE | O_RDWR);
    const std::string path = directory + "/" + name;
    if (!fd) return make_as(path + ".tmp", directory, name, write);  // not supported here
    CFSGATE_TRY(write(fd->get(), path));
    CFSGATE_TRY(remove(name + ".tmp"));  // from an interrupted earlier release
    CFSGATE_TRY(remove(name));
    if (::linkat(AT_FDCWD, descriptor_path(fd->get()).c_str(), parent.get(), name.c_str(),
                 AT_SYMLINK_FOLLOW) != 0) {
        return fail_posix(errno, path);
    }
    // A later fdatasync() need not store the link count.
    if (::fsync(fd->get()) == 0) return {};
    const int code = errno;
    CFSGATE_TRY(remove(name));
    return fail_posix(code, path + ": cannot flush to disk");
}

Status replace_file(const std::string& directory, const std::string& name, std::string_view bytes) {
    return make_as(directory + "/" + name + ".tmp", directory, name,
                   [&](int fd, const std::string& path) { return write_all(fd, bytes, 0, path); });
}

Status remove_file(const std::string& path) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path);
    return {};
}

}  // namespace cfsgate::store
