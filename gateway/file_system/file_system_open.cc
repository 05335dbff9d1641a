// SPDX-License-Identifier: Apache-2.0
// Opening a file, and reading through the open.
#include "gateway/file_system/access.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/file_system.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/open_quota.h"
#include "gateway/file_system/origins.h"
#include "gateway/file_system/virtual_files.h"
#include "store/model/path.h"

namespace cfsgate::gateway {

std::shared_ptr<OpenFile> FileSystem::begin_open(const Caller& caller, FileId id,
                                                 OpenMode mode) const {
    auto file = std::make_shared<OpenFile>();
    file->id_ = id;
    file->as_of_ = caller.as_of ? *caller.as_of : numbers_->now();
    file->mount_ = MountId::of(caller);
    file->thread_ = caller.pid;
    file->mode_ = mode;
    if (!is_unrestricted(caller)) {
        file->restricted_ = std::make_unique<OpenFile::RestrictedOpener>();
        file->restricted_->uid = caller.uid;
        file->restricted_->account = OpenQuota::account_of(caller);
        if (caller.restriction != nullptr) file->restricted_->restriction = *caller.restriction;
    }
    if (const auto entry = to_virtual(id)) {
        file->text_ = virtual_files_->shared_text(*entry);
        file->opened_size_ = file->text_->size();
        file->opened_version_ = text_version(*file->text_);
        return file;
    }
    open_files_->add(to_inode(id), mode.write,
                     file->restricted_ ? OpenFiles::Opener::Restricted : OpenFiles::Opener::Root);
    file->counted_in_ = open_files_;
    file->reused_ = numbers_;
    return file;
}

bool OpenFile::is_reused() const {
    return was_reused_ || (reused_ && reused_->is_reused(id_, as_of_));
}

bool OpenFile::is_displaced() const {
    if (was_displaced_ || is_reused()) return true;
    return counted_in_ && counted_in_->is_displaced(to_inode(id_));
}

bool OpenFile::is_removed_elsewhere() const {
    const auto removed = counted_in_->removal(to_inode(id_));
    return removed && removed->removed_through != mount_;
}

std::shared_ptr<OpenFile> OpenFile::current() {
    const MutexLock lock(mutex_);
    return successor_ ? successor_ : shared_from_this();
}

std::shared_ptr<const OpenFile> OpenFile::current() const {
    const MutexLock lock(mutex_);
    return successor_ ? successor_ : shared_from_this();
}

void OpenFile::overwrite() {
    if (is_virtual()) return;
    const std::uint64_t writes = counted_in_->writes(to_inode(id_));
    const MutexLock lock(mutex_);
    writes_before_ = writes;
}

bool OpenFile::replaces_content() const {
    const InodeNumber number = to_inode(current()->id_);
    const MutexLock lock(mutex_);
    return writes_before_ && counted_in_->is_only_overwritten(number, *writes_before_, thread_);
}

OpenFile::WriteKind OpenFile::begin_write(bool is_at_start) {
    const InodeNumber number = to_inode(current()->id_);
    const MutexLock lock(mutex_);
    const auto before = std::exchange(writes_before_, std::nullopt);
    if (!before || !is_at_start) {
        counted_in_->count_edit(number);
        return WriteKind::Plain;
    }
    const bool replaces = counted_in_->is_only_overwritten(number, *before, thread_);
    counted_in_->count_overwrite(number, thread_);
    return replaces ? WriteKind::Replacing : WriteKind::First;
}

Caller OpenFile::opener() const {
    Caller caller{.door = mount_.door, .host = mount_.host};
    if (!restricted_) return caller;
    caller.uid = restricted_->uid;
    if (restricted_->restriction) caller.restriction = &*restricted_->restriction;
    return caller;
}

Status OpenFile::charge(const std::shared_ptr<OpenQuota>& quota) {
    if (!restricted_) return {};
    CFSGATE_TRY(quota->charge(restricted_->account, text_.get()));
    restricted_->charged_to = quota;
    return {};
}

/// Privacy follows from the path, so a rename can take an open file out of its opener's reach.
Status OpenFile::check_access(const Entries& entries, const store::ReadView& view) const {
    if (is_reused()) return fail(Errno::StaleHandle);
    if (!restricted_) return {};
    const auto inode = entries.living(opener(), view, id_);
    if (inode) return entries.may_see(opener(), view, *inode);
    const auto removed = counted_in_->removal(to_inode(id_));
    if (!removed) return tl::unexpected(inode.error());
    return entries.may_see(opener(), *removed);
}

Result<std::shared_ptr<OpenFile>> FileSystem::open(const Caller& caller, FileId id, OpenMode mode) {
    if (mode.write && caller.restriction != nullptr && caller.restriction->read_only) {
        return fail(Errno::ReadOnly, "the export is read-only");
    }
    if (const auto entry = to_virtual(id)) {
        const int mask = access_mask(mode);
        if (!access_->grants(caller, access_->mode(*entry), mask)) return fail(Errno::NoAccess);
    }
    // Counted before it is looked up: see OpenFiles.
    auto file = begin_open(caller, id, mode);
    CFSGATE_TRY(file->charge(quota_));
    if (file->is_virtual()) return file;
    const InodeNumber number = to_inode(id);
    const auto view = CFSGATE_TRY(store_.read());
    CFSGATE_TRY(entries_->check_number(file->as_of_, *view, id));
    const auto inode = view->inode(number);
    if (!inode && inode.error().code == Errno::NotFound) {
        CFSGATE_TRY(open_removed(caller, *file));
        CFSGATE_TRY(file->check_access(*entries_, *view));
        return file;
    }
    if (!inode) return tl::unexpected(inode.error());
    CFSGATE_TRY(entries_->may_open(caller, *view, *inode, mode));
    file->opened_version_ = inode->version;
    file->opened_size_ = inode->size;
    file->must_bypass_cache_ = open_files_->has_restricted_opener(number) &&
                               is_private_path(CFSGATE_TRY(view->path_of(number)));
    if (mode.write) {
        const Operation change = WriteFile{CFSGATE_TRY(view->path_of(number)), {}};
        file->origin_ = origins_->of(caller, &change);
    }
    if (inode->size <= mode.keep_bytes_max) {
        file->as_opened_ = std::string(CFSGATE_TRY(view->content(*inode)));
        file->as_opened_->resize(inode->size);
    }
    return file;
}

Status FileSystem::open_removed(const Caller& caller, OpenFile& file) const {
    const auto removed = open_files_->removal(to_inode(file.id_));
    if (!file.mode_.even_removed || !removed || removed->attributes.kind != FileKind::File ||
        (file.mode_.write && removed->is_displaced)) {
        return fail(Errno::StaleHandle);
    }
    const int mask = access_mask(file.mode_);
    if (!access_->grants(caller, removed->attributes.mode, mask)) return fail(Errno::NoAccess);
    file.opened_version_ = removed->attributes.version;
    file.opened_size_ = removed->attributes.size;
    return {};
}

OpenFile::~OpenFile() {
    if (restricted_ && restricted_->charged_to)
        restricted_->charged_to->release(restricted_->account, text_.get());
    if (counted_in_ == nullptr) return;
    counted_in_->remove(to_inode(id_), mode_.write,
                        restricted_ ? OpenFiles::Opener::Restricted : OpenFiles::Opener::Root);
}

Result<Attributes> FileSystem::attributes(const OpenFile& file) const {
    const auto current = file.current();
    auto found = entries_->attributes(current->id());
    if (current->is_reused()) return fail(Errno::StaleHandle);
    return found;
}

Result<std::string> FileSystem::read(const OpenFile& opened, std::uint64_t offset,
                                     std::size_t count) const {
    const auto current = opened.current();
    const OpenFile& file = *current;
    if (file.is_virtual()) {
        if (offset >= file.text_->size()) return std::string();
        return file.text_->substr(offset, count);
    }
    const InodeNumber number = to_inode(file.id());
    const auto view = CFSGATE_TRY(store_.read());
    CFSGATE_TRY(file.check_access(*entries_, *view));
    const auto inode = view->inode(number);
    if (!inode) {
        if (inode.error().code != Errno::NotFound) return tl::unexpected(inode.error());
        auto kept = open_files_->read(number, offset, count);
        if (file.is_reused()) return fail(Errno::StaleHandle);
        return kept;
    }
    const std::string_view content = CFSGATE_TRY(view->content(*inode));
    if (offset >= content.size()) return std::string();
    return std::string(content.substr(offset, count));
}

}  // namespace cfsgate::gateway
