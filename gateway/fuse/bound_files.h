// SPDX-License-Identifier: Apache-2.0
// Makes a bind mount of a single file follow its path.
//
// A bind mount holds a node, which normally stands for one file. Once that file has lost its name,
// requests that still arrive for the node are directed to the file that has the name now. Callers
// that came by a cached name are not affected: KernelCache makes them look it up again.
#pragma once

#include "gateway/fuse/adapter.h"

namespace cfsgate::gateway::fuse {

/// Both are thread IDs.
bool is_same_process(pid_t thread, pid_t other);

/// The file that an OPEN of `node` with these flags means.
///
/// For FS_IOC_GETFLAGS and similar calls on a descriptor, the kernel opens the node once more, and
/// passes ESTALE on to the program. Such an OPEN means the file of the caller's descriptor.
/// Errors: StaleHandle if no file has the node's path; NoAccess.
Result<FileId> file_to_open(MountAdapter& adapter, const Caller& caller, KernelNode node,
                            int flags);

/// The file that a GETATTR or SETATTR of `node` means. `handle` is the request's, or 0.
///
/// The kernel sends no handle for fstat(). If descriptors of several files share the node, this
/// picks the one that the caller opened last. Errors: as file_to_open().
Result<FileId> file_to_describe(MountAdapter& adapter, const Caller& caller, KernelNode node,
                                std::uint64_t handle);

}  // namespace cfsgate::gateway::fuse
