// SPDX-License-Identifier: Apache-2.0
#include "store/lmdb/open_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include <lmdb.h>

namespace cfsgate::store::lmdb {
namespace {

constexpr mode_t kDataFileMode = 0600;
/// The first one that has room for a directory and two symbolic links is used.
constexpr std::array<const char*, 3> kLinkDirectories{"/dev/shm", "/run", "/tmp"};

/// LMDB derives the name of the lock file from that of the data file. So it gets a temporary
/// directory with a symbolic link for each of them.
class LinkedPair {
public:
    LinkedPair(const std::string& parent, const std::string& data, const std::string& lock) {
        std::string pattern = parent + "/cfsgate-lmdb-XXXXXX";
        if (::mkdtemp(pattern.data()) == nullptr) return;
        directory_ = std::move(pattern);
        data_ = directory_ + "/data";
        lock_ = data_ + "-lock";
        // Without /proc, the second link leads nowhere.
        complete_ = ::symlink(data.c_str(), data_.c_str()) == 0 &&
                    ::symlink(lock.c_str(), lock_.c_str()) == 0 &&
                    ::access(lock_.c_str(), F_OK) == 0;
    }
    ~LinkedPair() {
        if (directory_.empty()) return;
        ::unlink(data_.c_str());
        ::unlink(lock_.c_str());
        ::rmdir(directory_.c_str());
    }
    LinkedPair(const LinkedPair&) = delete;
    LinkedPair& operator=(const LinkedPair&) = delete;

    bool complete() const { return complete_; }
    const std::string& data() const { return data_; }

private:
    std::string directory_;
    std::string data_;
    std::string lock_;
    bool complete_ = false;
};

}  // namespace

Result<DataFileLock> DataFileLock::acquire(const std::string& file, bool read_only) {
    const int flags = read_only ? O_RDONLY : O_RDWR | O_CREAT;
    UniqueFd fd(::open(file.c_str(), flags | O_CLOEXEC, kDataFileMode));
    if (!fd.valid()) return fail_posix(errno, file);
    if (::flock(fd.get(), (read_only ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) return fail_posix(errno, "cannot lock " + file);
        return fail(Errno::Busy, file + ": already open in this process or another one");
    }
    DataFileLock lock;
    lock.fd_ = std::move(fd);
    return lock;
}

DataFileLock& DataFileLock::operator=(DataFileLock&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
}

/// Closing is not enough: a child between fork() and exec() shares the lock.
DataFileLock::~DataFileLock() {
    if (fd_.valid()) ::flock(fd_.get(), LOCK_UN);
}

bool DataFileLock::is_on(const std::string& file) const {
    struct stat named{};
    struct stat held{};
    return ::stat(file.c_str(), &named) == 0 && ::fstat(fd_.get(), &held) == 0 &&
           named.st_dev == held.st_dev && named.st_ino == held.st_ino;
}

int open_with_private_readers(MDB_env* env, const std::string& file, unsigned flags) {
    flags |= MDB_NOSUBDIR;
    if ((flags & MDB_NOLOCK) != 0) return mdb_env_open(env, file.c_str(), flags, kDataFileMode);
    std::error_code error;
    const std::string data = std::filesystem::absolute(file, error);
    if (error) return error.value();
    const UniqueFd table(::memfd_create("lmdb-readers", MFD_CLOEXEC));
    if (!table.valid()) return errno;
    for (const char* parent : kLinkDirectories) {
        const LinkedPair links(parent, data, "/proc/self/fd/" + std::to_string(table.get()));
        if (links.complete()) return mdb_env_open(env, links.data().c_str(), flags, kDataFileMode);
    }
    // Last resort: a new lock file, which an older handle of this process does not share.
    if (::unlink((file + "-lock").c_str()) != 0 && errno != ENOENT) return errno;
    return mdb_env_open(env, file.c_str(), flags, kDataFileMode);
}

}  // namespace cfsgate::store::lmdb
