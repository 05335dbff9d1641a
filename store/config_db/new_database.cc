// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/new_database.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "store/base/contain.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/unique_fd.h"

namespace cfsgate::store {

NewDatabase::~NewDatabase() {
    contain("deleting a temporary database", [this] { remove(); });
}

Status NewDatabase::create() const {
    remove();
    CFSGATE_TRY(create_file(path_));
    return {};
}

Status NewDatabase::sync() const { return sync_path(path_); }

Status NewDatabase::rename_to(const std::string& target) const {
    if (std::rename(path_.c_str(), target.c_str()) != 0) {
        return fail_posix(errno, path_ + ": cannot rename to " + target);
    }
    return sync_path(std::filesystem::path(target).parent_path());
}

void NewDatabase::remove() const {
    const std::filesystem::path path(path_);
    // A leftover is harmless, and create() reports one that is in its way.
    const auto names = list_files(path.parent_path(), path.filename().string());
    if (!names) return;
    for (const std::string& name : *names) ::unlink((path.parent_path() / name).c_str());
}

Status sync_path(const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid() || ::fsync(fd.get()) != 0) return fail_posix(errno, "cannot sync " + path);
    return {};
}

}  // namespace cfsgate::store
