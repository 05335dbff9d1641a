// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/removed_files.h"

#include <unistd.h>

#include <chrono>
#include <utility>

#include "gateway/file_system/access.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/submissions.h"
#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::gateway {
namespace {

constexpr std::chrono::seconds kReplacedReadable{60};

}  // namespace

Result<Attributes> RemovedFiles::attributes(const Caller& caller, FileId id, Which which) const {
    const auto removed = files_.open_files_->removal(to_inode(id));
    if (!removed || removed->attributes.kind != FileKind::File) return fail(Errno::StaleHandle);
    CFSGATE_TRY(files_.attributes(id, caller.as_of));
    if (which == Which::Replaced) {
        const bool is_recent = std::chrono::steady_clock::now() - removed->time < kReplacedReadable;
        if (!is_recent || !successor_of(id)) return fail(Errno::StaleHandle);
    }
    CFSGATE_TRY(files_.entries_->may_see(caller, *removed));
    return removed->attributes;
}

Result<int> RemovedFiles::granted(const Caller& caller, FileId id, Which which) const {
    return files_.access_->granted(caller, CFSGATE_TRY(attributes(caller, id, which)));
}

Result<FileId> RemovedFiles::successor_of(FileId id) const {
    const auto removed = files_.open_files_->removal(to_inode(id));
    if (!removed || removed->path.empty()) return fail(Errno::StaleHandle);
    const auto successor = files_.resolve(removed->path);
    return successor ? successor : fail(Errno::StaleHandle);
}

Result<ReadResult> RemovedFiles::read(const Caller& caller, FileId id, Which which,
                                      std::uint64_t offset, std::size_t count) const {
    ReadResult result;
    result.attributes = CFSGATE_TRY(attributes(caller, id, which));
    if (!files_.access_->grants(caller, result.attributes.mode, R_OK)) return fail(Errno::NoAccess);
    result.data = CFSGATE_TRY(files_.open_files_->read(to_inode(id), offset, count));
    result.end = offset + result.data.size() >= result.attributes.size;
    return result;
}

Result<ChangeEffect> RemovedFiles::write(const Caller& caller, FileId id, std::uint64_t offset,
                                         std::string data) const {
    CFSGATE_TRY(attributes(caller, id, Which::Any));
    CFSGATE_TRY(files_.access_->may_change(caller));
    if (offset > limits::kFileBytesMax) return fail(Errno::FileTooBig);
    WriteFile operation;
    operation.offset = static_cast<std::uint32_t>(offset);
    operation.data = std::move(data);
    ChangeEffect effect;
    effect.bytes = CFSGATE_TRY(files_.open_files_->write(to_inode(id), operation, {}));
    effect.entry = effect.directory.after = files_.open_files_->attributes(to_inode(id));
    effect.id = id;
    return effect;
}

Result<ChangeEffect> RemovedFiles::change(const Caller& caller, FileId id,
                                          const NewAttributes& wanted) const {
    const InodeNumber inode = to_inode(id);
    const auto removed = files_.open_files_->removal(inode);
    if (!removed || removed->is_displaced) return fail(Errno::StaleHandle);
    CFSGATE_TRY(files_.attributes(id, caller.as_of));
    // Setting a lock's time renews it, so a success would tell the caller that it holds the lock.
    if (removed->attributes.kind == FileKind::Directory && is_lock_path(removed->path))
        return fail(Errno::StaleHandle);
    CFSGATE_TRY(files_.entries_->may_see(caller, *removed));
    CFSGATE_TRY(files_.access_->may_change(caller));
    if (wanted.mtime && (*wanted.mtime < 0 || *wanted.mtime > std::int64_t{UINT32_MAX})) {
        return fail(Errno::Invalid);
    }
    if (wanted.size) {
        if (*wanted.size > limits::kFileBytesMax) return fail(Errno::FileTooBig);
        const Operation cut = Submissions::truncation("", *wanted.size);
        CFSGATE_TRY(files_.open_files_->write(inode, std::get<WriteFile>(cut),
                                              {.truncate = true, .append = false}));
    }
    ChangeEffect effect;
    effect.entry = effect.directory.after = files_.open_files_->attributes(inode);
    effect.id = id;
    return effect;
}

}  // namespace cfsgate::gateway
