// SPDX-License-Identifier: Apache-2.0
#include "store/base/temporary_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace cfsgate {

TemporaryFile::~TemporaryFile() {
    if (!path_.empty()) ::unlink(path_.c_str());
}

bool TemporaryFile::rename_to(const std::string& target, Existing existing) {
    const char* const from = path_.c_str();
    if (existing == Existing::Replace) {
        if (std::rename(from, target.c_str()) != 0) return false;
    } else if (::renameat2(AT_FDCWD, from, AT_FDCWD, target.c_str(), RENAME_NOREPLACE) != 0) {
        // A file system without the flag, such as NFS, has hard links.
        const bool lacks_flag = errno == EINVAL || errno == ENOSYS;
        if (!lacks_flag || ::link(from, target.c_str()) != 0) return false;
        ::unlink(from);
    }
    path_.clear();
    return true;
}

std::string parent_directory(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    if (slash == std::string::npos) return ".";
    return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace cfsgate
