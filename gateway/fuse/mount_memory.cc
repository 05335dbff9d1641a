// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/mount_memory.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace cfsgate::gateway::fuse {

Result<std::unique_ptr<MountMemory>> MountMemory::map(UniqueFd descriptor) {
    void* const start =
        ::mmap(nullptr, sizeof(Layout), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor.get(), 0);
    if (start == MAP_FAILED) return fail_posix(errno, "cannot map the handover state");
    ::madvise(start, sizeof(Layout), MADV_DONTDUMP);
    std::unique_ptr<MountMemory> memory(
        new MountMemory(std::move(descriptor), static_cast<Layout*>(start)));
    void* const names = ::mmap(nullptr, kBytes - kNameMapOffset, PROT_READ | PROT_WRITE, MAP_SHARED,
                               memory->descriptor(), kNameMapOffset);
    if (names == MAP_FAILED) return fail_posix(errno, "cannot map the handover state");
    ::madvise(names, kBytes - kNameMapOffset, MADV_DONTDUMP);
    memory->name_map_ = names;
    return memory;
}

Result<std::unique_ptr<MountMemory>> MountMemory::create() {
    UniqueFd descriptor(::memfd_create("cfsgate-mount", MFD_CLOEXEC));
    if (!descriptor.valid() || ::ftruncate(descriptor.get(), kBytes) != 0) {
        return fail_posix(errno, "cannot allocate the handover state");
    }
    auto memory = CFSGATE_TRY(map(std::move(descriptor)));
    memory->layout_->layout = kLayout;
    memory->layout_->magic = kMagic;
    return memory;
}

Result<std::unique_ptr<MountMemory>> MountMemory::open(UniqueFd descriptor) {
    struct stat info{};
    if (::fstat(descriptor.get(), &info) != 0)
        return fail_posix(errno, "cannot inspect the handover state");
    if (info.st_size != kBytes) {
        return fail(Errno::NotSupported,
                    "the handover state was written by an incompatible release");
    }
    auto memory = CFSGATE_TRY(map(std::move(descriptor)));
    if (memory->layout_->magic != kMagic || memory->layout_->layout != kLayout) {
        return fail(Errno::NotSupported,
                    "the handover state was written by an incompatible release");
    }
    return memory;
}

std::uint64_t MountMemory::begin_gap(std::uint64_t version) const {
    std::uint64_t none = 0;
    layout_->gap_began_at.compare_exchange_strong(none, version);
    return layout_->gap_began_at;
}

void MountMemory::end_gap(std::uint64_t version) const {
    const std::uint64_t began = layout_->gap_began_at;
    if (began == 0) return;
    if (NameRegion* const table = name_table()) table->gaps_count = layout_->gaps_count + 1;
    layout_->gaps[layout_->gaps_count++ % kGaps] = {began, version};
    layout_->gap_began_at = 0;
}

MountMemory::NameRegion* MountMemory::name_table() const {
    if (layout_->removed_used > kRemovedBeforeNames) return nullptr;
    void* const start = static_cast<char*>(name_map_) + (kNameTableOffset - kNameMapOffset);
    return static_cast<NameRegion*>(start);
}

Slots<NameSlot> MountMemory::names() const {
    NameRegion* const table = name_table();
    if (table == nullptr) return {nullptr, 0, no_names_};
    if (table->format != kNameTableFormat || table->gaps_count < layout_->gaps_count) {
        for (std::uint32_t i = std::min(table->used.load(), kNames); i > 0; --i) {
            table->slots[i - 1].number = 0;
        }
        table->used = 0;
        table->gaps_count = layout_->gaps_count;
        table->format = kNameTableFormat;
    }
    return {table->slots, kNames, table->used};
}

Status MountMemory::write_content(const RemovedSlot& slot, std::string_view content) const {
    const ssize_t written =
        ::pwrite(descriptor_.get(), content.data(), content.size(), place_of(slot));
    if (written == static_cast<ssize_t>(content.size())) return {};
    return fail_posix(written < 0 ? errno : ENOSPC, "cannot save an open deleted file");
}

Result<std::string> MountMemory::read_content(const RemovedSlot& slot) const {
    std::string content(std::min(slot.bytes, limits::kFileBytesMax), '\0');
    const ssize_t got = ::pread(descriptor_.get(), content.data(), content.size(), place_of(slot));
    if (got == static_cast<ssize_t>(content.size())) return content;
    return fail_posix(got < 0 ? errno : EIO, "cannot read an open deleted file");
}

void MountMemory::drop_content(const RemovedSlot& slot) const {
    // Memory that could not be given back is written over by the next one.
    static_cast<void>(::fallocate(descriptor_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                  place_of(slot), static_cast<off_t>(limits::kFileBytesMax)));
}

MountMemory::~MountMemory() {
    if (name_map_ != nullptr) ::munmap(name_map_, kBytes - kNameMapOffset);
    ::munmap(layout_, sizeof(Layout));
}

}  // namespace cfsgate::gateway::fuse
