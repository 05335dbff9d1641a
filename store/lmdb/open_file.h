// SPDX-License-Identifier: Apache-2.0
// Opens an LMDB file without a lock file beside it.
//
// LMDB keeps its reader table in a writable shared mapping of FILE-lock, and every read transaction
// writes to it. On a full copy-on-write file system the kernel cannot allocate a block for the dirty
// page and sends SIGBUS. So the table lives in anonymous memory here. Other processes cannot join
// it; a flock on the data file keeps them out instead.
#pragma once

#include <string>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

struct MDB_env;

namespace cfsgate::store::lmdb {

/// A flock on a data file: shared for a reader, exclusive for a writer.
class DataFileLock {
public:
    /// A writer creates the file if necessary. Errors: Busy if another environment, in any process,
    /// holds a conflicting lock; system errors.
    static Result<DataFileLock> acquire(const std::string& file, bool read_only);
    DataFileLock() = default;
    DataFileLock(DataFileLock&&) = default;
    /// Releases the previous lock, through the destructor of `other`.
    DataFileLock& operator=(DataFileLock&& other) noexcept;
    ~DataFileLock();

    /// Whether `file` still names the locked file.
    bool is_on(const std::string& file) const;

private:
    UniqueFd fd_;
};

/// mdb_env_open() for a single file, with the reader table in memory. Returns LMDB's error code.
int open_with_private_readers(MDB_env* env, const std::string& file, unsigned flags);

}  // namespace cfsgate::store::lmdb
