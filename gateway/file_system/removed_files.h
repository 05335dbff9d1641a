// SPDX-License-Identifier: Apache-2.0
// The content of removed files, for callers that name a file by its number and have not opened it.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/file_system/file_system.h"

namespace cfsgate::gateway {

/// A view of what OpenFiles keeps in memory. Access follows from the file's last path. Every
/// function can fail with StaleHandle or NoAccess. Threads: any.
class RemovedFiles {
public:
    enum class Which : std::uint8_t {
        Replaced,  ///< those that another file has replaced within the last minute
        Any,       ///< the front end holds the file open for the caller
    };

    /// Borrows it.
    explicit RemovedFiles(const FileSystem& files) : files_(files) {}

    Result<Attributes> attributes(const Caller& caller, FileId id, Which which) const;
    /// A mask of R_OK, W_OK and X_OK.
    Result<int> granted(const Caller& caller, FileId id, Which which) const;
    Result<ReadResult> read(const Caller& caller, FileId id, Which which, std::uint64_t offset,
                            std::size_t count) const;
    /// The entry that now has the file's path. Its access is checked when it is used.
    Result<FileId> successor_of(FileId id) const;

    /// These change only the copy in memory. Errors: also FileTooBig, ReadOnly, Invalid.
    Result<ChangeEffect> write(const Caller& caller, FileId id, std::uint64_t offset,
                               std::string data) const;
    Result<ChangeEffect> change(const Caller& caller, FileId id, const NewAttributes& wanted) const;

private:
    const FileSystem& files_;
};

}  // namespace cfsgate::gateway
