// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/adapter.h"

#include <algorithm>
#include <cstring>
#include <fstream>
#include <sstream>

namespace cfsgate::gateway::fuse {
namespace {

void note_fate(HandleSlot& slot, const OpenFile& file) {
    if (!file.is_displaced()) return;
    slot.flags |= HandleSlot::kDisplaced | (file.is_reused() ? HandleSlot::kReused : 0U);
}

MountId this_mount() { return {store::Door::Mount}; }

RemovedSlot::Removal removal_of(const RemovedFile& file) {
    if (file.is_displaced) return RemovedSlot::kByStateTransfer;
    return file.removed_through == this_mount() ? RemovedSlot::kThroughThisMount
                                                : RemovedSlot::kElsewhere;
}

}  // namespace

std::uint64_t Handles::add(HandlePtr handle, const RequestName& opened_by) {
    const MutexLock lock(mutex_);
    handle->number = memory_.next_handle();
    handle->slot = slots_.take();
    if (HandleSlot* const slot = handle->slot) {
        const OpenMode mode = handle->file->mode();
        const bool followed = handle->file->id() != file_of(handle->node);
        slot->node = followed ? handle->file->id().value() : handle->node.value();
        slot->bound_node = handle->node.value();
        slot->version = handle->file->opened_version().value();
        slot->opened_by = opened_by.number;
        slot->flags = (mode.read ? HandleSlot::kRead : 0U) |
                      (mode.write ? HandleSlot::kWrite : 0U) |
                      (handle->cached ? HandleSlot::kCached : 0U) |
                      (mode.silent_close ? HandleSlot::kSilentClose : 0U) |
                      (followed ? HandleSlot::kFollowed : 0U);
        slot->uid = handle->opener.uid;
        slot->gid = handle->opener.gid;
        slot->pid = handle->opener.pid;
        slot->hold = 0;
        note_fate(*slot, *handle->file);
        slot->number = handle->number;
    }
    return handles_.emplace(handle->number, std::move(handle)).first->first;
}

std::vector<HandlePtr> Handles::restore(const Make& make) {
    const MutexLock lock(mutex_);
    std::vector<HandlePtr> restored;
    slots_.for_each([&](HandleSlot& slot) {
        HandlePtr handle = make(slot);
        handle->number = slot.number;
        handle->slot = &slot;
        handle->is_restored = true;
        restored.push_back(std::move(handle));
    });
    for (const HandlePtr& handle : restored) handles_.emplace(handle->number, handle);
    return restored;
}

HandlePtr Handles::find_opened_by(std::uint64_t request) const {
    const MutexLock lock(mutex_);
    std::uint64_t number = 0;
    slots_.for_each([&](const HandleSlot& slot) {
        if (slot.opened_by == request) number = slot.number;
    });
    const auto found = handles_.find(number);
    return found == handles_.end() ? nullptr : found->second;
}

HandlePtr Handles::find(std::uint64_t number) const {
    const MutexLock lock(mutex_);
    return handles_.at(number);
}

bool Handles::knows(std::uint64_t number) const {
    const MutexLock lock(mutex_);
    return handles_.contains(number);
}

std::vector<HandlePtr> Handles::open_on(KernelNode node) const {
    std::vector<HandlePtr> found;
    const MutexLock lock(mutex_);
    for (const auto& [number, handle] : handles_) {
        if (handle->node == node) found.push_back(handle);
    }
    return found;
}

void Handles::note_transfer() {
    const MutexLock lock(mutex_);
    for (const auto& [number, handle] : handles_) {
        if (handle->slot != nullptr) note_fate(*handle->slot, *handle->file->current());
    }
}

void Handles::note_successor(const Handle& handle, const OpenFile& file) {
    const MutexLock lock(mutex_);
    if (handle.slot == nullptr || handle.slot->number != handle.number) return;
    handle.slot->flags |= HandleSlot::kFollowed;
    handle.slot->node = file.id().value();
    handle.slot->version = file.opened_version().value();
    note_fate(*handle.slot, file);
}

void Handles::note_discard(const FileSystem& files, Version kept) {
    std::vector<HandlePtr> writers;
    {
        const MutexLock lock(mutex_);
        for (const auto& [number, handle] : handles_) {
            if (handle->file->mode().write && !handle->file->is_virtual())
                writers.push_back(handle);
        }
    }
    std::erase_if(writers, [&](const HandlePtr& handle) {
        const auto now = files.attributes(*handle->file);
        return now && now->version <= kept;
    });
    const MutexLock lock(mutex_);
    for (const HandlePtr& handle : writers) {
        // After the release, the slot may be another handle's.
        if (handle->slot != nullptr && handle->slot->number == handle->number)
            handle->slot->flags |= HandleSlot::kDiscarded;
    }
}

bool Handles::take_discard(const Handle& handle) {
    const MutexLock lock(mutex_);
    if (handle.slot == nullptr || handle.slot->number != handle.number) return false;
    return (handle.slot->flags.fetch_and(~HandleSlot::kDiscarded) & HandleSlot::kDiscarded) != 0;
}

void Handles::remove(std::uint64_t number) {
    HandlePtr ended;  // its end may take other locks
    const MutexLock lock(mutex_);
    const auto found = handles_.find(number);
    if (found == handles_.end()) return;
    ended = std::move(found->second);
    handles_.erase(found);
    if (ended->slot != nullptr) slots_.give_back(ended->slot);
}

void KeptRemovedFiles::keep(const RemovedFile& file) {
    const FileId id = file.attributes.id;
    const auto known = kept_.find(id);
    RemovedSlot* const before = known != kept_.end() ? known->second : nullptr;
    // A slot of its own for each content: a process can end while it writes one.
    RemovedSlot* const slot = slots_.take();
    if (slot == nullptr) {
        log_->warn(
            "too many deleted files are open: the content of further ones will not survive a "
            "daemon restart");
        return;
    }
    slot->file = id.value();
    slot->version = file.attributes.version.value();
    slot->bytes = file.content.size();
    slot->mode = file.attributes.mode;
    slot->gid = file.attributes.gid;
    slot->mtime = file.attributes.mtime;
    slot->writes = before != nullptr ? before->writes + 1 : 0;
    if (const Status written = memory_.write_content(*slot, file.content); !written) {
        log_->warn("{}", written.error().detail);
        return slots_.give_back(slot);
    }
    slot->number = removal_of(file);
    kept_[id] = slot;
    if (before != nullptr) free(before);
}

void KeptRemovedFiles::free(RemovedSlot* slot) {
    memory_.drop_content(*slot);
    slots_.give_back(slot);
}

void KeptRemovedFiles::drop(FileId id) {
    const auto known = kept_.find(id);
    if (known == kept_.end()) return;
    free(known->second);
    kept_.erase(known);
}

std::vector<RemovedFile> KeptRemovedFiles::take_left() {
    std::vector<RemovedSlot*> old;
    slots_.for_each([&](RemovedSlot& slot) {
        RemovedSlot*& newest = kept_[FileId(slot.file)];
        if (newest != nullptr && newest->writes > slot.writes) return old.push_back(&slot);
        if (newest != nullptr) old.push_back(newest);
        newest = &slot;
    });
    for (RemovedSlot* const slot : old) free(slot);
    std::vector<RemovedFile> left;
    for (const auto& [id, slot] : kept_) {
        auto content = memory_.read_content(*slot);
        if (!content) {
            log_->warn("{}", content.error().detail);
            continue;
        }
        RemovedFile file;
        file.attributes.id = id;
        file.attributes.version = Version(slot->version);
        file.attributes.mode = slot->mode;
        file.attributes.gid = slot->gid;
        file.attributes.mtime = slot->mtime;
        file.attributes.nlink = 0;
        file.content = std::move(*content);
        file.is_displaced = slot->number == RemovedSlot::kByStateTransfer;
        if (slot->number == RemovedSlot::kThroughThisMount) file.removed_through = this_mount();
        left.push_back(std::move(file));
    }
    return left;
}

std::vector<gid_t> ProcGroups::groups_of(const Caller& caller) const {
    std::vector<gid_t> groups;
    std::ifstream file("/proc/" + std::to_string(caller.pid) + "/status");
    for (std::string line; std::getline(file, line);) {
        if (!line.starts_with("Groups:")) continue;
        std::istringstream numbers(line.substr(std::strlen("Groups:")));
        for (gid_t group = 0; numbers >> group;) groups.push_back(group);
        break;
    }
    return groups;
}

MountAdapter::MountAdapter(FileSystem& file_system, Connection& to_kernel, Logger logger)
    : files(file_system),
      connection(to_kernel),
      log(std::move(logger)),
      removed(to_kernel.memory(), log),
      handles(to_kernel.memory()),
      repeats(file_system, to_kernel.memory(), log),
      names(to_kernel.memory()),
      held([this](const HandlePtr& handle) { publish_truncation(handle, [](const Status&) {}); },
           [this] { return connection.has_more(); }),
      locks(files.locks(), to_kernel.memory()) {
    if (!connection.is_taken_over()) Continuation(files).keep_removed_files(&removed);
}

void MountAdapter::restore() {
    const Continuation from_before(files);
    for (RemovedFile& file : removed.take_left()) from_before.restore_removed_file(std::move(file));
    Continuation(files).keep_removed_files(&removed);
    std::vector<std::pair<HandlePtr, Handle::Hold>> holds;
    const auto restored = handles.restore([&](const HandleSlot& slot) {
        auto handle = std::make_shared<Handle>();
        const bool followed = (slot.flags & HandleSlot::kFollowed) != 0;
        handle->node = KernelNode(followed ? slot.bound_node : slot.node);
        handle->opener = {.uid = slot.uid,
                          .gid = slot.gid,
                          .pid = slot.pid,
                          .groups = &groups,
                          .door = store::Door::Mount};
        handle->cached = (slot.flags & HandleSlot::kCached) != 0;
        OpenMode mode;
        mode.read = (slot.flags & HandleSlot::kRead) != 0;
        mode.write = (slot.flags & HandleSlot::kWrite) != 0;
        mode.silent_close = (slot.flags & HandleSlot::kSilentClose) != 0;
        handle->file = from_before.reopen(handle->opener, file_of(KernelNode(slot.node)), mode);
        if ((slot.flags & HandleSlot::kDisplaced) != 0)
            from_before.restore_displacement(*handle->file,
                                             (slot.flags & HandleSlot::kReused) != 0);
        holds.emplace_back(handle, static_cast<Handle::Hold>(slot.hold.load()));
        return handle;
    });
    for (const HandlePtr& handle : restored) {
        note_fate(*handle->slot, *handle->file);
        cache.restore(handle->node, *handle->file, handle->cached);
        if ((handle->slot->flags & HandleSlot::kEarly) != 0)
            early.add(handle, Version(handle->slot->version));
    }
    for (const auto& [handle, hold] : holds) {
        held.restore(handle, hold);
        if (hold != Handle::Hold::None) handle->file->overwrite();
    }
    locks.restore(restored);
    if (!restored.empty()) log->info("open files restored after handover: {}", restored.size());
}

void MountAdapter::forget(KernelNode node, std::uint64_t count) {
    if (nodes.forget(node, count)) cache.forget(node);
}

void MountAdapter::changed(const std::vector<store::Change>& changes) {
    held.changed(changes);
    for (const store::Change& change : changes) {
        if (change.kind == store::Change::Kind::Created) continue;
        const FileId id = to_file_id(change.inode);
        const bool is_rename = change.kind == store::Change::Kind::Moved;
        for (const KernelNode node : nodes.of(id)) {
            const auto now = is_rename ? files.attributes(id) : fail(Errno::NotFound);
            cache.changed(node, change, now ? std::optional(*now) : std::nullopt);
        }
    }
}

void MountAdapter::publish_truncation(const HandlePtr& handle, HeldTruncations::Done then) {
    WriteMode mode;
    mode.truncate = true;
    mode.is_wanted = [this, handle] { return !held.is_overtaken(handle); };
    files.write(*handle->file, 0, {}, mode,
                [this, handle, then = std::move(then)](Result<std::uint32_t> written) {
                    // A truncation also came before the removal that another node has made since.
                    const bool is_removed = !written &&
                                            written.error().code == Errno::StaleHandle &&
                                            !handle->file->is_displaced();
                    const bool is_overtaken = is_removed || held.is_overtaken(handle);
                    const bool may_be_done =
                        written || is_overtaken || written.error().code == Errno::TimedOut;
                    may_be_done ? held.published(handle) : held.refused(handle);
                    if (written || is_overtaken) return then({});
                    log->warn("cannot commit a deferred truncation: {}", written.error().detail);
                    then(tl::unexpected(std::move(written).error()));
                });
}

}  // namespace cfsgate::gateway::fuse
