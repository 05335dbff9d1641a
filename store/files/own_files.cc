// SPDX-License-Identifier: Apache-2.0
#include "store/files/own_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cfsgate::store {
namespace {

/// Covers the checksum line of `state`, and the end of a journal record.
constexpr std::size_t kComparedBytes = 64;
constexpr std::uint64_t kSearchedBytes = 4096;

}  // namespace

/// Trailing zeros prove nothing, because a preallocated segment has them too.
void OwnFiles::Watched::expect_end_of(std::uint64_t at, std::string_view written) {
    const std::size_t last = written.find_last_not_of('\0');
    const std::size_t end = last == std::string_view::npos ? 0 : last + 1;
    const std::size_t count = std::min(end, kComparedBytes);
    offset = at + end - count;
    bytes = written.substr(end - count, count);
}

bool OwnFiles::Watched::is_replaced() const {
    const auto named = file_identity(path);
    if (!named) return false;
    if (*named != identity) return true;
    const auto found = read_range(file.get(), offset, bytes.size(), path);
    if (!found || *found == bytes) return false;
    // The kernel also drops a page that it could not write. A flush reports that as a disk fault.
    return sync_data(file.get(), path).has_value();
}

Status OwnFiles::begin(const std::string& directory, OnReplaced on_replaced) {
    directory_ = directory;
    on_replaced_ = std::move(on_replaced);
    pinned_directory_ = CFSGATE_TRY(open_file(directory, O_RDONLY | O_DIRECTORY));
    directory_identity_ = CFSGATE_TRY(file_identity(pinned_directory_.get(), directory));
    return {};
}

Status OwnFiles::watch(Role role, const std::string& path, std::uint64_t end) {
    // Otherwise a check after each write would update the inode. Only the owner may use the flag.
    auto file = open_file(path, O_RDONLY | O_NOATIME);
    if (!file && file.error().code == Errno::NotPermitted) file = open_file(path, O_RDONLY);
    Watched watched;
    watched.path = path;
    watched.file = CFSGATE_TRY(std::move(file));
    watched.identity = CFSGATE_TRY(file_identity(watched.file.get(), path));
    const std::uint64_t from = end - std::min(end, kSearchedBytes);
    // A disk that cannot read a file may still write it. The next write supplies bytes to compare.
    watched.expect_end_of(from,
                          read_range(watched.file.get(), from, end - from, path).value_or(""));
    const MutexLock lock(mutex_);
    watched_.at(static_cast<std::size_t>(role)) = std::move(watched);
    return {};
}

void OwnFiles::note_write(Role role, std::uint64_t offset, std::string_view bytes) {
    const MutexLock lock(mutex_);
    std::optional<Watched>& watched = watched_.at(static_cast<std::size_t>(role));
    if (watched) watched->expect_end_of(offset, bytes);
}

void OwnFiles::forget(Role role) {
    const MutexLock lock(mutex_);
    watched_.at(static_cast<std::size_t>(role)).reset();
}

Status OwnFiles::check_files() const {
    std::optional<Error> replaced;
    {
        const MutexLock lock(mutex_);
        for (const std::optional<Watched>& watched : watched_) {
            if (replaced_ || !watched || !watched->is_replaced() || !check_directory()) continue;
            replaced_ = Error{Errno::ReadOnly,
                              watched->path +
                                  " was replaced by another program, as in a restore; nothing more "
                                  "is written. When the restore is complete, restart the daemon to "
                                  "serve the restored state"};
        }
        replaced = replaced_;
    }
    if (!replaced) return {};
    if (on_replaced_) on_replaced_(replaced->detail);
    return tl::unexpected(std::move(*replaced));
}

Status OwnFiles::check_directory() const {
    if (!pinned_directory_.valid()) return {};
    if (CFSGATE_TRY(file_identity(directory_)) == directory_identity_) return {};
    return fail(Errno::InputOutput, directory_ +
                                        ": the state directory was replaced after startup; "
                                        "move the original back, or stop the daemon");
}

Status OwnFiles::check() const {
    CFSGATE_TRY(check_files());
    return check_directory();
}

}  // namespace cfsgate::store
