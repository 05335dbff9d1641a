// SPDX-License-Identifier: Apache-2.0
#include "store/history/replaced_file.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "store/files/file_io.h"

namespace cfsgate::store {

Result<ReplacedFile> ReplacedFile::open(const std::string& path) {
    ReplacedFile old;
    old.path_ = path;
    old.fd_ = CFSGATE_TRY(open_file(path, O_RDWR));
    if (::fstat(old.fd_.get(), &old.before_) != 0) return fail_posix(errno, path);
    return old;
}

Status ReplacedFile::replaced() const {
    const std::array times{before_.st_atim, before_.st_mtim};
    if (::utimensat(AT_FDCWD, path_.c_str(), times.data(), 0) != 0) return fail_posix(errno, path_);
    struct stat now{};
    if (::fstat(fd_.get(), &now) != 0) return fail_posix(errno, path_);
    if (now.st_nlink > 0) return {};
    const std::string zeros(1U << 20U, '\0');
    const auto bytes = static_cast<std::uint64_t>(now.st_size);
    for (std::uint64_t at = 0; at < bytes; at += zeros.size()) {
        const auto count = std::min<std::uint64_t>(zeros.size(), bytes - at);
        CFSGATE_TRY(write_all(fd_.get(), std::string_view(zeros).substr(0, count), at, path_));
    }
    return sync_data(fd_.get(), path_);
}

}  // namespace cfsgate::store
