// SPDX-License-Identifier: Apache-2.0
// Between the kernel's structures and the façade's values, for the callbacks.
#pragma once

#include <sys/stat.h>

#include "gateway/fuse/adapter.h"

namespace cfsgate::gateway::fuse {

MountAdapter& adapter_of(fuse_req_t request);
/// adapter_of(), and counts the request.
MountAdapter& begin(fuse_req_t request);
/// Call it before any number is looked up for the request.
Caller caller_of(fuse_req_t request);

/// The nanoseconds of ctime are the version, so that two changes within one second differ.
struct stat to_stat(const Attributes& attributes);
/// The answer that introduces an entry to the kernel, which then holds one more reference to it.
fuse_entry_param introduce(MountAdapter& adapter, const Attributes& attributes,
                           const NodeName& name, pid_t thread, Sequence as_of);
/// The directory at the node's path. If there is none, this answers the request.
std::optional<FileId> directory_of(fuse_req_t request, fuse_ino_t node);
OpenMode to_mode(int flags);
HandlePtr handle_of(const MountAdapter& adapter, const fuse_file_info* info);

void reply_error(fuse_req_t request, const Error& error);
void reply_attributes(fuse_req_t request, KernelNode node, const Result<Attributes>& attributes);
void reply_entry(MountAdapter& adapter, fuse_req_t request, const Attributes& attributes,
                 const NodeName& name, Sequence as_of);

/// Completions of changes: the first to claim the reply answers.
FileSystem::Done<void> answer_status(const ReplyPtr& reply);
FileSystem::Done<Attributes> answer_attributes(const ReplyPtr& reply, KernelNode node);
FileSystem::Done<Attributes> answer_entry(MountAdapter& adapter, const ReplyPtr& reply,
                                          NodeName name);

/// Changes as the kernel wants them: it keeps files open, and asks for no more than the entry.
Order order_of(const Caller& caller, FileSystem::Done<ChangeEffect> done);
Order order_of(const Caller& caller, FileSystem::Done<Attributes> done);
Order order_of(const Caller& caller, FileSystem::Done<void> done);

/// open, create, mknod, read, write, flush, fsync, release (file_operations.cc).
void add_file_operations(fuse_lowlevel_ops& operations);

}  // namespace cfsgate::gateway::fuse
