// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/targets.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

namespace cfsgate::gateway::fuse {
namespace {

constexpr int kAncestorsMax = 16;

Result<Target> file_behind(const Handle& handle) {
    const auto file = handle.file->current();
    if (file->is_reused()) return fail(Errno::StaleHandle);
    return Target{file->id(), file->as_of()};
}

/// After ESTALE, the kernel looks the name up again.
Result<Target> file_at_path(const Result<FileId>& occupant, Sequence as_of) {
    if (occupant) return Target{*occupant, as_of};
    if (occupant.error().code == Errno::NotFound) return fail(Errno::StaleHandle);
    return tl::unexpected(occupant.error());
}

/// After a second try, the kernel would pass ESTALE on to the caller.
Result<Target> file_at_path_for_last_try(const Result<FileId>& occupant, Sequence as_of) {
    if (occupant) return Target{*occupant, as_of};
    if (occupant.error().code == Errno::StaleHandle) return fail(Errno::IsDirectory);
    return tl::unexpected(occupant.error());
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

/// 0 if that is unknown.
pid_t parent_of(pid_t thread) {
    std::ifstream file("/proc/" + std::to_string(thread) + "/status");
    pid_t parent = 0;
    for (std::string word; file >> word;) {
        if (word == "PPid:" && file >> parent) break;
    }
    return parent;
}

/// A writable handle of this file that the caller's process or one of its ancestors has opened.
HandlePtr find_inherited_writer(std::vector<HandlePtr> handles, pid_t thread, FileId id) {
    std::erase_if(handles, [id](const HandlePtr& handle) {
        return handle->file->id() != id || !handle->file->mode().write;
    });
    for (int depth = 0; !handles.empty() && thread != 0 && depth < kAncestorsMax; ++depth) {
        if (HandlePtr own = find_own_handle(handles, thread)) return own;
        thread = parent_of(thread);
    }
    return nullptr;
}

/// Whether the caller has just found the node by a look-up of its own. Thread 0 has no retries on record,
/// and needs the node's own file only if nothing has the path.
bool was_looked_up(pid_t thread, const std::optional<OpenRetry>& retry, KernelNode node,
                   const Nodes::State& state, bool has_occupant) {
    if (thread != 0) return retry && retry->found == node;
    return !has_occupant && state.is_named && state.is_uncached;
}

}  // namespace

bool is_same_process(pid_t thread, pid_t other) {
    const std::string task = "/proc/" + std::to_string(thread) + "/task/" + std::to_string(other);
    return ::access(task.c_str(), F_OK) == 0;
}

Result<Target> file_to_open(MountAdapter& adapter, pid_t thread, KernelNode node, int flags,
                            std::optional<OpenRetry> retry) {
    // For FS_IOC_GETFLAGS and similar calls on a descriptor, the kernel opens the node once more, and does
    // not retry. That OPEN has no flags; the kernel adds O_LARGEFILE to those of a 64-bit program.
    if (flags == 0) {
        const HandlePtr own = find_own_handle(adapter.handles.open_on(node), thread);
        if (own) return file_behind(*own);
    }
    const Sequence now = adapter.files.numbers().now();
    const auto occupant = adapter.nodes.occupant(node);
    const Nodes::State state = adapter.nodes.state(node);
    if (occupant && *occupant == state.own) return Target{*occupant, now};
    if (retry && retry->found == node && (retry->is_outdated || !state.own))
        return file_at_path_for_last_try(occupant, now);
    if (was_looked_up(thread, retry, node, state, occupant.has_value()) && state.own)
        return Target{*state.own, now};
    // Reopening /dev/fd/N looks just like opening a bind mount.
    if (state.own && state.is_deleted_here) {
        const HandlePtr held =
            find_inherited_writer(adapter.handles.open_on(node), thread, *state.own);
        if (held && !occupant) return Target{*state.own, now};
        if (held && (flags & O_ACCMODE) != O_RDONLY) {
            if (!retry) adapter.retries.begin(thread);
            return fail(Errno::StaleHandle);
        }
    }
    // Only a bind mount can come once the name has expired. It needs the retry only to make the kernel ask
    // for the size, at which sendfile stops.
    const bool has_right_size = occupant && state.told == *occupant;
    if (retry || thread == 0 || (!state.is_named && has_right_size))
        return file_at_path(occupant, now);
    adapter.retries.begin(thread);
    return fail(Errno::StaleHandle);
}

Result<Target> file_to_describe(MountAdapter& adapter, pid_t thread, KernelNode node,
                                std::uint64_t handle, AttributeUse use) {
    if (handle != 0) return file_behind(*adapter.handles.find(handle));
    const Sequence now = adapter.files.numbers().now();
    const auto occupant = adapter.nodes.occupant(node);
    const Nodes::State state = adapter.nodes.state(node);
    if (occupant && *occupant == state.own && !state.is_shared) return Target{*occupant, now};
    const auto retry = adapter.retries.of(thread);
    if (!state.is_file && !occupant) {
        // After a removal through this mount, only a descriptor or a working directory can ask.
        if (state.own && state.is_deleted_here) return Target{*state.own, now};
        return tl::unexpected(occupant.error());
    }
    // The permission check before the second open of a bind mount.
    if (occupant && state.is_file && retry && retry->found == KernelNode())
        return Target{*occupant, now};
    const std::vector<HandlePtr> handles = adapter.handles.open_on(node);
    if (const HandlePtr own = find_own_handle(handles, thread)) return file_behind(*own);
    // The caller may have inherited a descriptor.
    const bool prefers_open_file = use == AttributeUse::Read && !state.is_shared;
    if (!handles.empty() && (!occupant || prefers_open_file)) return file_behind(*handles.front());
    const bool came_by_name = (state.is_aside && state.is_named) ||
                              was_looked_up(thread, retry, node, state, occupant.has_value());
    // An open with pages may have begun since the handles were listed.
    const bool needs_own_size = state.is_file && prefers_open_file && !came_by_name &&
                                !adapter.cache.admit_other_size(node);
    if ((came_by_name || needs_own_size) && state.own) return Target{*state.own, now};
    return file_at_path(occupant, now);
}

OpenedPath path_of(MountAdapter& adapter, const HandlePtr& handle) {
    return {.find = [&adapter, node = handle->node] { return adapter.nodes.occupant(node); },
            .followed =
                [&adapter, handle](const OpenFile& file) {
                    adapter.nodes.share(handle->node);
                    adapter.handles.note_successor(*handle, file);
                    adapter.cache.drop_attributes(handle->node);
                }};
}

}  // namespace cfsgate::gateway::fuse
