// SPDX-License-Identifier: Apache-2.0
// The part of the handover state that holds the kernel's nodes (nodes.h) and its pending retries of
// opens (open_retries.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "gateway/file_system/file_id.h"
#include "gateway/fuse/mount_memory.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// The number by which the kernel names a node. It is the ID of the entry that the node was made for,
/// unless another node has that. Then it consists of the top bit, a counter and the ID.
using KernelNode = Id<struct KernelNodeTag, std::uint64_t>;
inline constexpr std::uint64_t kFurtherNode = 1ULL << 63;
inline constexpr unsigned kFileIdBits = 44;  ///< entries with a larger ID have one node only

/// The entry that the node was made for. Its number may name another one by now.
constexpr FileId file_of(KernelNode node) {
    if ((node.value() & kFurtherNode) == 0) return FileId(node.value());
    return FileId(node.value() & ((1ULL << kFileIdBits) - 1));
}

/// 64-bit FNV-1a. Names are hashed so that all slots have the same small size.
constexpr std::uint64_t hash_name(std::string_view name) {
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char byte : name) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
    return hash;
}

/// Allocates the slots. Each slot's owner guards its fields. Threads: any.
class NameTable {
public:
    explicit NameTable(const MountMemory& memory) : slots_(memory.names()) {}

    /// The caller sets its number last. Null if the table is full.
    NameSlot* take() CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        return slots_.take();
    }
    void give_back(NameSlot* slot) CFSGATE_EXCLUDES(mutex_) {
        if (slot == nullptr) return;
        const MutexLock lock(mutex_);
        slots_.give_back(slot);
    }
    std::vector<NameSlot*> in_use() const CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        std::vector<NameSlot*> used;
        slots_.for_each([&](NameSlot& slot) { used.push_back(&slot); });
        return used;
    }

private:
    mutable Mutex mutex_;
    Slots<NameSlot> slots_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::fuse
