// SPDX-License-Identifier: Apache-2.0
// The name under which the kernel knows each node. A bind mount of a file keeps a node and never
// looks its name up again, so only this record says which path it stands for (bound_files.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "gateway/file_system/file_system.h"
#include "gateway/fuse/mount_memory.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

/// 64-bit FNV-1a. Part of the handover format.
constexpr std::uint64_t hash_name(std::string_view name) {
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char byte : name) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
    return hash;
}

/// A directory entry. The name is hashed so that all slots have the same small size.
struct NodeName {
    FileId parent;  ///< 0: unknown
    std::uint64_t hash = 0;

    static NodeName of(FileId parent, std::string_view name) { return {parent, hash_name(name)}; }
    static NodeName in(const NameSlot& slot) { return {FileId(slot.parent), slot.name_hash}; }
    void store_in(NameSlot& slot) const {
        slot.parent = parent.value();
        slot.name_hash = hash;
    }
    bool is_known() const { return parent != FileId(); }

    friend bool operator==(const NodeName&, const NodeName&) = default;
};

/// Allocates the slots in the handover state. Each slot's owner guards its fields. Threads: any.
class NodeNames {
public:
    explicit NodeNames(const MountMemory& memory) : slots_(memory.names()) {}

    /// Null if the table is full.
    NameSlot* add(std::uint64_t node, NodeName name, FileKind kind) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        NameSlot* const slot = slots_.take();
        if (slot == nullptr) return nullptr;
        name.store_in(*slot);
        slot->references = 1;
        slot->flags = kind == FileKind::File ? NameSlot::kFile : 0U;
        slot->number = node;
        return slot;
    }
    void remove(NameSlot* slot) CFSGATE_EXCLUDES(mutex_) {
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
