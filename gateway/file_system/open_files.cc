// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/open_files.h"

#include <algorithm>
#include <utility>

#include "store/model/limits.h"

namespace cfsgate::gateway {
namespace {

/// Beyond this, handles of removed files go stale instead of keeping their content.
constexpr std::uint64_t kPinnedBytesMax = 256ULL << 20;
/// Limits for removed files that nobody has open.
constexpr std::uint64_t kRecentBytesMax = 4ULL << 20;
constexpr std::size_t kRecentMax = 1024;
/// Limits for removed files that root does not have open, so that room remains for root's.
constexpr std::uint64_t kRestrictedBytesMax = 64ULL << 20;
constexpr std::uint64_t kRestrictedPinsMax = 512;
/// Limits how many of the keeper's slots can go to files that nobody has open.
constexpr std::size_t kExpectedMax = 64;

}  // namespace

void OpenFiles::use(RemovedFileKeeper* keeper) {
    MutexLock lock(mutex_);
    keeper_ = keeper;
}

bool OpenFiles::is_expected(InodeNumber inode) const {
    return std::ranges::find(expected_, inode) != expected_.end();
}

void OpenFiles::keep(const Record& record) const {
    if (keeper_ == nullptr || !record.pinned) return;
    if (record.opens > 0 || is_expected(to_inode(record.pinned->attributes.id)))
        keeper_->keep(*record.pinned);
}

void OpenFiles::expect_open(InodeNumber inode) {
    MutexLock lock(mutex_);
    const bool is_known = std::erase(expected_, inode) > 0;
    expected_.push_back(inode);
    if (is_known) return;
    if (const auto found = records_.find(inode); found != records_.end()) keep(found->second);
    if (expected_.size() <= kExpectedMax) return;
    const auto oldest = records_.find(expected_.front());
    expected_.pop_front();
    if (keeper_ != nullptr && oldest != records_.end() && oldest->second.opens == 0)
        keeper_->drop(to_file_id(oldest->first));
}

void OpenFiles::add(InodeNumber inode, bool writes, Opener opener) {
    MutexLock lock(mutex_);
    Record& record = records_[inode];
    ++opens_;
    if (writes) ++record.writers;
    if (opener == Opener::Restricted) ++record.restricted;
    if (++record.opens == 1) keep(record);
}

void OpenFiles::drop_pin(Record& record) {
    if (!record.pinned) return;
    if (keeper_ != nullptr) keeper_->drop(record.pinned->attributes.id);
    pinned_bytes_ -= record.pinned->content.size();
    --pinned_;
    record.pinned.reset();
    if (!record.restricted_bytes) return;
    --restricted_pins_;
    restricted_bytes_ -= *std::exchange(record.restricted_bytes, std::nullopt);
}

void OpenFiles::remove(InodeNumber inode, bool writes, Opener opener) {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end()) return;
    --opens_;
    if (writes) --found->second.writers;
    if (opener == Opener::Restricted) --found->second.restricted;
    if (--found->second.opens > 0) return;
    // Removed but not published yet: it can still be opened, and settle() decides.
    if (std::find(unsettled_.begin(), unsettled_.end(), inode) != unsettled_.end()) return;
    if (found->second.recent) return;
    drop_pin(found->second);
    records_.erase(found);
}

bool OpenFiles::has_writer(InodeNumber inode) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    return found != records_.end() && found->second.writers > 0;
}

bool OpenFiles::has_restricted_opener(InodeNumber inode) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    return found != records_.end() && found->second.restricted > 0;
}

void OpenFiles::pin(InodeNumber inode, Pinned pinned) {
    MutexLock lock(mutex_);
    if (pinned_bytes_ + pinned.content.size() > kPinnedBytesMax) return;
    Record& record = records_[inode];
    drop_pin(record);
    if (record.opens > 0 && record.opens == record.restricted) {
        if (restricted_pins_ == kRestrictedPinsMax ||
            restricted_bytes_ + pinned.content.size() > kRestrictedBytesMax) {
            return;
        }
        ++restricted_pins_;
        restricted_bytes_ += record.restricted_bytes.emplace(pinned.content.size());
    }
    record.pinned_at = std::chrono::steady_clock::now();
    pinned_bytes_ += pinned.content.size();
    ++pinned_;
    record.pinned = std::move(pinned);
    keep(record);
    unsettled_.push_back(inode);
}

void OpenFiles::settle() {
    MutexLock lock(mutex_);
    for (const InodeNumber inode : unsettled_) {
        const auto found = records_.find(inode);
        if (found == records_.end() || !found->second.pinned) continue;
        recent_.push_back({inode, found->second.pinned->content.size()});
        recent_bytes_ += recent_.back().bytes;
        found->second.recent = true;
    }
    unsettled_.clear();
    trim_recent();
}

void OpenFiles::resize_recent(InodeNumber inode, std::uint64_t bytes) {
    const auto entry = std::ranges::find(recent_.rbegin(), recent_.rend(), inode, &Recent::inode);
    if (entry == recent_.rend()) return;
    recent_bytes_ -= std::exchange(entry->bytes, bytes);
    recent_bytes_ += bytes;
    trim_recent();
}

void OpenFiles::trim_recent() {
    while (recent_.size() > kRecentMax || recent_bytes_ > kRecentBytesMax) {
        const Recent oldest = recent_.front();
        recent_.pop_front();
        recent_bytes_ -= oldest.bytes;
        const auto found = records_.find(oldest.inode);
        if (found == records_.end()) continue;
        found->second.recent = false;
        if (found->second.opens > 0) continue;
        drop_pin(found->second);
        records_.erase(found);
    }
}

void OpenFiles::set_removed_through(InodeNumber inode, const MountId& mount) {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end() || !found->second.pinned) return;
    found->second.pinned->removed_through = mount;
    keep(found->second);
}

void OpenFiles::drop_removed(const std::function<bool(FileId)>& which) {
    MutexLock lock(mutex_);
    std::erase_if(unsettled_, [&](InodeNumber inode) { return which(to_file_id(inode)); });
    for (auto at = records_.begin(); at != records_.end();) {
        Record& record = at->second;
        const bool is_dropped = which(to_file_id(at->first));
        if (is_dropped) drop_pin(record);
        at = is_dropped && record.opens == 0 && !record.recent ? records_.erase(at) : std::next(at);
    }
}

bool OpenFiles::is_displaced(InodeNumber inode) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    return found != records_.end() && found->second.pinned && found->second.pinned->is_displaced;
}

void OpenFiles::count_edit(InodeNumber inode) {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found != records_.end()) found->second.last_edit = ++found->second.writes;
}

void OpenFiles::count_overwrite(InodeNumber inode, pid_t opener) {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end()) return;
    ++found->second.writes;
    found->second.last_overwriter = opener;
}

std::uint64_t OpenFiles::writes(InodeNumber inode) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    return found == records_.end() ? 0 : found->second.writes;
}

bool OpenFiles::is_only_overwritten(InodeNumber inode, std::uint64_t writes, pid_t opener) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end()) return false;
    const Record& record = found->second;
    if (record.last_edit > writes) return false;
    return record.writes == writes || opener == 0 || record.last_overwriter != opener;
}

std::optional<Attributes> OpenFiles::attributes(InodeNumber inode) const {
    const auto found = removal(inode);
    if (!found) return {};
    return found->attributes;
}

std::optional<OpenFiles::Removal> OpenFiles::removal(InodeNumber inode) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end() || !found->second.pinned) return {};
    Attributes attributes = found->second.pinned->attributes;
    attributes.size = found->second.pinned->content.size();
    return Removal{attributes, found->second.pinned->path, found->second.pinned_at,
                   found->second.pinned->is_displaced, found->second.pinned->removed_through};
}

Result<std::string> OpenFiles::read(InodeNumber inode, std::uint64_t offset,
                                    std::size_t count) const {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end() || !found->second.pinned) return fail(Errno::StaleHandle);
    const std::string& content = found->second.pinned->content;
    if (offset >= content.size()) return std::string();
    return content.substr(offset, count);
}

Result<std::uint32_t> OpenFiles::write(InodeNumber inode, const WriteFile& write,
                                       const WriteMode& mode) {
    MutexLock lock(mutex_);
    const auto found = records_.find(inode);
    if (found == records_.end() || !found->second.pinned) return fail(Errno::StaleHandle);
    if (found->second.pinned->is_displaced) return fail(Errno::StaleHandle);
    std::string& content = found->second.pinned->content;
    pinned_bytes_ -= content.size();
    const std::size_t offset = mode.append ? content.size() : write.offset;
    const std::size_t end = offset + write.data.size();
    if (end <= limits::kFileBytesMax) {
        if (end > content.size() || mode.truncate) content.resize(end);
        content.replace(offset, write.data.size(), write.data);
        if (mode.truncate) content.shrink_to_fit();  // the limits count only the size
    }
    pinned_bytes_ += content.size();
    if (end > limits::kFileBytesMax) return fail(Errno::FileTooBig);
    keep(found->second);
    if (found->second.recent) resize_recent(inode, content.size());
    return static_cast<std::uint32_t>(write.data.size());
}

responses::Files OpenFiles::totals() const {
    MutexLock lock(mutex_);
    return {.open = opens_, .pinned = pinned_, .pinned_bytes = pinned_bytes_};
}

}  // namespace cfsgate::gateway
