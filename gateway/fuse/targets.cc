// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/targets.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace cfsgate::gateway::fuse {
namespace {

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
    const bool was_looked_up = thread != 0 ? retry && retry->found == node
                                           : !occupant && state.is_named && state.is_uncached;
    if (was_looked_up && state.own) return Target{*state.own, now};
    // Only a bind mount can come once the name has expired. It needs the retry only to make the kernel ask
    // for the size, at which sendfile stops.
    const bool has_right_size = occupant && state.told && state.told->id == *occupant;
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
    // The permission check before the second open of a bind mount.
    if (occupant && state.is_file && retry && retry->found == KernelNode())
        return Target{*occupant, now};
    const std::vector<HandlePtr> handles = adapter.handles.open_on(node);
    if (const HandlePtr own = find_own_handle(handles, thread)) return file_behind(*own);
    // The caller may have inherited a descriptor.
    const bool prefers_open_file = use == AttributeUse::Read && !state.is_shared;
    if (!handles.empty() && (!occupant || prefers_open_file)) return file_behind(*handles.front());
    const bool came_by_name = (state.is_aside && state.is_named) || (retry && retry->found == node);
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
