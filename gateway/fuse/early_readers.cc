// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/early_readers.h"

#include "gateway/fuse/targets.h"

namespace cfsgate::gateway::fuse {

bool EarlyReaders::is_early() const {
    return !files_.quorate() || files_.must_catch_up(Caller(), kRootId);
}

void EarlyReaders::add(const HandlePtr& handle, Version opened) {
    // Only root can write.
    if (handle->file->mode().write || handle->file->is_virtual() || handle->opener.uid != 0) return;
    const MutexLock lock(mutex_);
    opened_.emplace(handle, opened);
    if (handle->slot != nullptr) handle->slot->flags |= HandleSlot::kEarly;
}

void EarlyReaders::remove(const HandlePtr& handle) {
    const MutexLock lock(mutex_);
    opened_.erase(handle);
}

Status EarlyReaders::check_inputs_of(pid_t thread) {
    const MutexLock lock(mutex_);
    if (opened_.empty()) return {};
    const bool may_still_change = is_early();
    bool is_outdated = false;
    std::erase_if(opened_, [&](const auto& input) {
        const auto& [handle, version] = input;
        if (!is_same_process(thread, handle->opener.pid)) return false;
        const auto now = files_.attributes(Caller(), handle->file->id());
        const bool has_changed = !now || now->version != version || handle->file->is_displaced();
        if (!has_changed && may_still_change) return false;
        is_outdated = is_outdated || has_changed;
        if (handle->slot != nullptr) handle->slot->flags &= ~HandleSlot::kEarly;
        return true;
    });
    if (is_outdated)
        return fail(Errno::Busy, "a state sync has changed a file that this process reads");
    return {};
}

}  // namespace cfsgate::gateway::fuse
