// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/cached_content.h"

#define FUSE_USE_VERSION 312
#include <pthread.h>

#include <algorithm>
#include <utility>

#include <fuse3/fuse_lowlevel.h>

#include "store/base/check.h"

namespace cfsgate::gateway::fuse {
namespace {

/// Files are cached when nobody seems to be working on them.
constexpr std::chrono::seconds kQuietBeforeCaching{1};

}  // namespace

void CachedContent::start(fuse_session* session) {
    session_ = session;
    thread_ = std::thread([this, session] { run(session); });
    ::pthread_setname_np(thread_.native_handle(), "fuse-notify");
}

void CachedContent::stop() {
    {
        const MutexLock lock(mutex_);
        session_ = nullptr;
        wanted_.notify_one();
    }
    if (thread_.joinable()) thread_.join();
}

void CachedContent::Copy::count_open(const OpenFile& file, bool is_cached) {
    CFSGATE_CHECK(!is_cached || !file.mode().write);
    ++opens;
    if (file.mode().write) ++writers;
    if (is_cached) ++cached_readers;
}

/// Each change of the size has dropped the attributes, unless the kernel has made it. The kernel also
/// drops the ctime itself when it renames a file.
bool CachedContent::Copy::shows(const Attributes& attributes) const {
    return shown && !had_other_size && shown->mode == attributes.mode &&
           shown->gid == attributes.gid && shown->mtime == attributes.mtime;
}

CacheDecision CachedContent::open(KernelNode node, const OpenFile& file, bool is_shared) {
    CacheDecision decision;
    if (file.is_virtual()) return decision;
    bool may_have_old_size = is_shared;
    {
        const MutexLock lock(mutex_);
        Copy& copy = copies_[node];
        const bool is_quiet =
            copy.writers == 0 && Clock::now() - copy.changed >= kQuietBeforeCaching;
        if (is_quiet && !is_shared && !copy.had_other_size && !file.mode().write &&
            !file.must_bypass_cache()) {
            decision = {.direct_io = false, .keep_cache = copy.pages == file.opened_version()};
            copy.pages = file.opened_version();
            may_have_old_size = copy.told != file.opened_version();
        }
        may_have_old_size = may_have_old_size || copy.had_other_size;
        copy.count_open(file, !decision.direct_io);
    }
    if (may_have_old_size) drop_attributes(node);
    return decision;
}

void CachedContent::restore(KernelNode node, const OpenFile& file, bool is_cached) {
    if (file.is_virtual()) return;
    const MutexLock lock(mutex_);
    copies_[node].count_open(file, is_cached);
    drop_pages(node);
}

void CachedContent::close(KernelNode node, const OpenFile& file, bool is_cached) {
    if (file.is_virtual()) return;
    const MutexLock lock(mutex_);
    const auto found = copies_.find(node);
    CFSGATE_CHECK(found != copies_.end() && found->second.opens > 0);
    Copy& copy = found->second;
    --copy.opens;
    if (is_cached) --copy.cached_readers;
    if (!file.mode().write) return;
    --copy.writers;
    copy.told = {};
}

/// An open that the kernel has never heard of can outlast its node.
void CachedContent::forget(KernelNode node) {
    const MutexLock lock(mutex_);
    const auto found = copies_.find(node);
    if (found != copies_.end() && found->second.opens == 0) copies_.erase(found);
}

void CachedContent::told(KernelNode node, const Attributes& attributes) {
    if (attributes.kind != FileKind::File || to_virtual(attributes.id)) return;
    const MutexLock lock(mutex_);
    Copy& copy = copies_[node];
    copy.told = std::max(copy.told, attributes.version);
    copy.shown = attributes;
}

bool CachedContent::admit_other_size(KernelNode node) {
    const MutexLock lock(mutex_);
    Copy& copy = copies_[node];
    if (copy.cached_readers > 0) return false;
    copy.had_other_size = true;
    return true;
}

bool CachedContent::has_size_of(KernelNode node, const OpenFile& file) const {
    const MutexLock lock(mutex_);
    const auto found = copies_.find(node);
    return found != copies_.end() && found->second.writers == 0 &&
           found->second.told == file.opened_version();
}

void CachedContent::wrote(KernelNode node, Version version) {
    const MutexLock lock(mutex_);
    const auto found = copies_.find(node);
    if (found != copies_.end()) found->second.own_write = version;
}

void CachedContent::changed(KernelNode node, const store::Change& change,
                            const std::optional<Attributes>& renamed) {
    bool is_known = false;
    {
        const MutexLock lock(mutex_);
        const auto found = copies_.find(node);
        if (found != copies_.end()) {
            Copy& copy = found->second;
            const bool is_own_write = std::exchange(copy.own_write, {}) == change.version;
            is_known = is_own_write && (change.kind != store::Change::Kind::Moved ||
                                        (renamed && copy.shows(*renamed)));
            copy.changed = Clock::now();
            // After a state transfer, a version can come again with other content.
            copy.pages = {};
            if (change.version <= copy.told) copy.told = {};
            // A removed file's pages serve those who still have it open.
            const std::uint32_t users = is_own_write ? copy.cached_readers : copy.opens;
            if (change.kind == store::Change::Kind::Modified && users > 0) drop_pages(node);
        }
    }
    if (!is_known) drop_attributes(node);
}

void CachedContent::drop_attributes(KernelNode node) {
    fuse_session* const session = session_;
    if (session == nullptr) return;
    sent_.fetch_add(1, std::memory_order_relaxed);
    // ENOENT: the kernel has forgotten it meanwhile.
    static_cast<void>(fuse_lowlevel_notify_inval_inode(session, node.value(), -1, 0));
}

void CachedContent::drop_pages(KernelNode node) {
    if (!queued_.insert(node).second) return;
    outdated_.push_back(node);
    wanted_.notify_one();
}

void CachedContent::run(fuse_session* session) {
    for (;;) {
        KernelNode node;
        {
            const MutexLock lock(mutex_);
            while (outdated_.empty() && session_ != nullptr) wanted_.wait(mutex_);
            if (session_ == nullptr) return;
            node = outdated_.front();
            outdated_.pop_front();
            queued_.erase(node);
        }
        sent_.fetch_add(1, std::memory_order_relaxed);
        static_cast<void>(fuse_lowlevel_notify_inval_inode(session, node.value(), 0, 0));
    }
}

}  // namespace cfsgate::gateway::fuse
