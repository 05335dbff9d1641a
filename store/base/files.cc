// SPDX-License-Identifier: Apache-2.0
#include "store/base/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "store/base/temporary_file.h"
#include "store/base/unique_fd.h"

namespace cfsgate {
namespace {

Status write_all(int fd, std::string_view content, const std::string& path) {
    while (!content.empty()) {
        const ssize_t written = ::write(fd, content.data(), content.size());
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return fail_posix(errno, path + ": write");
        content.remove_prefix(static_cast<std::size_t>(written));
    }
    return {};
}

Status fill(int fd, std::string_view content, mode_t mode, Flush flush, const std::string& path) {
    CFSGATE_TRY(write_all(fd, content, path));
    if (::fchmod(fd, mode) != 0) return fail_posix(errno, path + ": chmod");
    if (flush == Flush::Yes && ::fsync(fd) != 0) return fail_posix(errno, path + ": fsync");
    return {};
}

Status flush_directory_of(const std::string& path) {
    const std::string directory = parent_directory(path);
    const UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, directory + ": open");
    if (::fsync(fd.get()) != 0) return fail_posix(errno, directory + ": fsync");
    return {};
}

}  // namespace

bool exists(const std::string& path) {
    struct stat status{};
    return ::lstat(path.c_str(), &status) == 0;
}

Status write_file_atomically(const std::string& path, std::string_view content, mode_t mode,
                             Flush flush) {
    std::string temporary = path + ".XXXXXX";
    const UniqueFd fd(::mkostemp(temporary.data(), O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, temporary + ": create");
    TemporaryFile file(temporary);
    CFSGATE_TRY(fill(fd.get(), content, mode, flush, temporary));
    if (!file.rename_to(path, TemporaryFile::Existing::Replace))
        return fail_posix(errno, path + ": rename");
    return flush == Flush::Yes ? flush_directory_of(path) : Status{};
}

Result<UniqueFd> create_file(const std::string& path, mode_t mode) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path + ": remove");
    UniqueFd fd(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode));
    if (!fd.valid()) return fail_posix(errno, path + ": create");
    return fd;
}

Result<std::string> read_small_file(const std::string& path, std::size_t bytes_max) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid()) return fail_posix(errno, path + ": open");
    std::string content;
    char buffer[4096];
    while (content.size() < bytes_max) {
        const ssize_t count = ::read(fd.get(), buffer, sizeof(buffer));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, path + ": read");
        if (count == 0) break;
        content.append(buffer, static_cast<std::size_t>(count));
    }
    if (content.size() > bytes_max) content.resize(bytes_max);
    return content;
}

}  // namespace cfsgate
