// SPDX-License-Identifier: Apache-2.0
// Files of the state directory: whole reads, whole writes, and what makes them durable.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::store {

Result<UniqueFd> open_file(const std::string& path, int flags, unsigned mode = 0600);
/// Which file it is, whatever its name.
struct FileIdentity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;

    friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};
Result<FileIdentity> file_identity(int fd, const std::string& path);
/// Errors: NotFound, and what the system says.
Result<FileIdentity> file_identity(const std::string& path);

/// Whether it says that a file is not what was written, or that the disk cannot read it.
inline bool is_damage(const Error& error) {
    return error.code == Errno::Corrupt || error.code == Errno::InputOutput;
}

/// The same, or that the file is missing.
inline bool is_unreadable(const Error& error) {
    return error.code == Errno::NotFound || is_damage(error);
}

/// The size of a file; 0 where there is none.
std::uint64_t file_bytes(const std::string& path);
/// Returns fewer bytes only at the end of the file.
Result<std::string> read_range(int fd, std::uint64_t offset, std::size_t bytes_max,
                               const std::string& path);
/// At most `bytes_max` from the start. Errors: NotFound.
Result<std::string> read_file(const std::string& path, std::uint64_t bytes_max = UINT64_MAX);
bool all_zero(std::string_view bytes);
/// A file of which most is zeros behind something else.
struct SparseBytes {
    std::string bytes;       ///< up to the last block that is not all zeros
    std::uint64_t size = 0;  ///< of the file
    /// Why the disk cannot read on from `readable`. What is there counts as zeros.
    std::optional<Error> fault = {};
    std::uint64_t readable = 0;
};
/// Reads all of it up to a fault of the disk, and keeps what is not zero. `bytes` begins at the offset
/// `from`. Errors: NotFound.
Result<SparseBytes> read_sparse_file(const std::string& path, std::uint64_t from = 0);
Status write_all(int fd, std::string_view bytes, std::uint64_t offset, const std::string& path);
Status sync_data(int fd, const std::string& path);
/// Makes names in a directory durable.
Status sync_directory(const std::string& directory);
/// Makes a file as `new.NAME`, puts it on stable storage and then in its place. If that fails, nothing is left of
/// it: on a full disk its room is needed. `write` gets the file and its path, for messages.
Status write_new_file(const std::string& directory, const std::string& name,
                      const std::function<Status(int fd, const std::string& path)>& write);
Status write_new_file(const std::string& directory, const std::string& name,
                      std::string_view bytes);
/// A file without a name, which no archiver sees and no crash leaves behind.
Result<UniqueFd> create_unnamed_file(const std::string& directory);
/// A path through which this process can open `fd` again.
std::string descriptor_path(int fd);
/// Like write_new_file(), but the file has no name while it is written, and the replacement is neither
/// atomic nor durable. For a dispensable file that takes long to write.
Status write_unlisted_file(const std::string& directory, const std::string& name,
                           const std::function<Status(int fd, const std::string& path)>& write);
/// Temporary file, sync, rename, sync of the directory: the old or the new content, never a mix.
Status replace_file(const std::string& directory, const std::string& name, std::string_view bytes);
/// Not being there is no error.
Status remove_file(const std::string& path);

}  // namespace cfsgate::store
