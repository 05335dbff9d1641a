// SPDX-License-Identifier: Apache-2.0
// Which file a request reaches.
//
// A request with a handle reaches the handle's file (open_file.h). One without a handle means the path
// of its node (nodes.h), and normally finds the node's own file there. Otherwise:
//
// OPEN is refused once with ESTALE, and the kernel tries again (open_retries.h). If it looks the name up
// for that, the second try opens what the look-up has found, whatever has happened to the name since.
// Only a state sync outdates that look-up, and the second try then gets what the path names now.
// Without a look-up, the caller came through a bind mount, and gets the file that has the path now. The
// node then serves several files, and is never cached again. Callers outside the daemon's PID namespace
// all appear as thread 0, so their retries cannot be recognized, and they follow the path at once.
//
// Reopening /dev/fd/N comes without a look-up too. So if the caller has a file open for writing that this
// mount has deleted, it gets that file while the path is empty. If another file has the path and the
// caller wants to write, either may be meant, and the open fails.
//
// GETATTR and SETATTR have no handle even when they come from a descriptor, as for fstat(). They reach
// the file of the caller's newest descriptor on the node, and otherwise the one that has the path now.
#pragma once

#include <optional>

#include "gateway/fuse/adapter.h"

namespace cfsgate::gateway::fuse {

/// Both are thread IDs.
bool is_same_process(pid_t thread, pid_t other);

/// A file, and when it was found.
struct Target {
    FileId id;
    Sequence as_of;
};

/// `retry`: the calling thread's record, which this OPEN has ended.
/// Errors: StaleHandle if the open is refused, or no file has the node's path. After an outdated look-up,
/// NotFound or IsDirectory instead.
Result<Target> file_to_open(MountAdapter& adapter, pid_t thread, KernelNode node, int flags,
                            std::optional<OpenRetry> retry);

enum class AttributeUse : std::uint8_t { Read, Change };

/// `handle` is the request's, or 0. Errors: StaleHandle; NotFound for a directory.
Result<Target> file_to_describe(MountAdapter& adapter, pid_t thread, KernelNode node,
                                std::uint64_t handle, AttributeUse use);

/// For a write that may follow the handle's path.
OpenedPath path_of(MountAdapter& adapter, const HandlePtr& handle);

}  // namespace cfsgate::gateway::fuse
