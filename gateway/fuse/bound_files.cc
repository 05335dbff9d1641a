// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/bound_files.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cfsgate::gateway::fuse {
namespace {

/// Ends a cycle, which outdated names of directories can form.
constexpr std::size_t kBoundPathDepthMax = 2048;

Result<FileId> find_by_hash(const FileSystem& files, const Caller& caller, NodeName name,
                            FileKind kind) {
    std::optional<FileId> found;
    CFSGATE_TRY(
        files.readdir(caller, name.parent, 0, Listing::NamesOnly, [&](const DirectoryEntry& entry) {
            if (entry.kind == kind && hash_name(entry.name) == name.hash) found = entry.id;
            return !found;
        }));
    if (!found) return fail(Errno::StaleHandle);
    return *found;
}

/// What the caller finds at the node's path. Directories on the way may have been replaced too.
Result<FileId> find_occupant(MountAdapter& adapter, const Caller& caller, KernelNode node) {
    std::vector<std::uint64_t> hashes;
    FileId at = file_of(node);
    for (auto name = adapter.cache.name_of(node); name.is_known();
         name = adapter.cache.name_of(KernelNode(at.value()))) {
        if (hashes.size() == kBoundPathDepthMax) return fail(Errno::StaleHandle);
        hashes.push_back(name.hash);
        at = name.parent;
    }
    for (; !hashes.empty(); hashes.pop_back()) {
        const FileKind kind = hashes.size() == 1 ? FileKind::File : FileKind::Directory;
        at = CFSGATE_TRY(find_by_hash(adapter.files, caller, {at, hashes.back()}, kind));
    }
    if (at == file_of(node)) adapter.cache.verified(node);
    return at;
}

/// The newest handle of the calling thread, or else of its process. Null if there is none.
HandlePtr find_own_handle(std::vector<HandlePtr> handles, pid_t thread) {
    std::sort(handles.begin(), handles.end(), [](const HandlePtr& one, const HandlePtr& other) {
        return one->number > other->number;
    });
    for (const HandlePtr& handle : handles) {
        if (handle->opener.pid == thread) return handle;
    }
    for (const HandlePtr& handle : handles) {
        if (is_same_process(thread, handle->opener.pid)) return handle;
    }
    return nullptr;
}

}  // namespace

bool is_same_process(pid_t thread, pid_t other) {
    const std::string task = "/proc/" + std::to_string(thread) + "/task/" + std::to_string(other);
    return ::access(task.c_str(), F_OK) == 0;
}

Result<FileId> file_to_open(MountAdapter& adapter, const Caller& caller, KernelNode node,
                            int flags) {
    // The kernel's own OPEN has no flags. It adds O_LARGEFILE to that of a 64-bit program.
    if (flags == 0) {
        const HandlePtr own = find_own_handle(adapter.handles.open_on(node), caller.pid);
        if (own) return own->file->id();
    }
    if (adapter.cache.refuses_open(node, caller.pid)) return fail(Errno::StaleHandle);
    const auto departure = adapter.cache.departure(node, caller.pid);
    if (!departure || departure->was_looked_up) return file_of(node);
    auto occupant = find_occupant(adapter, caller, node);
    if (!occupant) {
        adapter.cache.refused();
    } else if (*occupant != file_of(node)) {
        adapter.cache.followed(node);
    }
    return occupant;
}

Result<FileId> file_to_describe(MountAdapter& adapter, const Caller& caller, KernelNode node,
                                std::uint64_t handle) {
    if (handle != 0) return adapter.handles.find(handle)->file->id();
    const auto departure = adapter.cache.departure(node, caller.pid);
    if (!departure) return file_of(node);
    const std::vector<HandlePtr> handles = adapter.handles.open_on(node);
    if (!departure->was_followed && !handles.empty()) return file_of(node);
    if (const HandlePtr own = find_own_handle(handles, caller.pid)) return own->file->id();
    if (departure->was_looked_up || departure->may_have_other_name) return file_of(node);
    auto occupant = find_occupant(adapter, caller, node);
    if (occupant) return occupant;
    // The caller may have inherited a descriptor, or come by the cached name.
    if (!handles.empty()) return handles.front()->file->id();
    return departure->is_name_cached ? file_of(node) : occupant;
}

}  // namespace cfsgate::gateway::fuse
