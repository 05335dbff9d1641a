// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/translate.h"

#include <fcntl.h>

#include "gateway/file_system/continuation.h"

namespace cfsgate::gateway::fuse {
namespace {

/// A change made elsewhere shows to stat within half a second.
constexpr double kAttributeSeconds = 0.4;

double attribute_timeout(const Attributes& attributes) {
    // A virtual file's size is that of the text of this very moment, and Proxmox VE reads the
    // quorum from the mode of the link `local`.
    const bool is_live = to_virtual(attributes.id) && attributes.kind != FileKind::Directory;
    return is_live ? 0.0 : kAttributeSeconds;
}

}  // namespace

MountAdapter& adapter_of(fuse_req_t request) {
    return *static_cast<MountAdapter*>(fuse_req_userdata(request));
}

MountAdapter& begin(fuse_req_t request) {
    MountAdapter& adapter = adapter_of(request);
    adapter.requests.fetch_add(1, std::memory_order_relaxed);
    return adapter;
}

Caller caller_of(fuse_req_t request) {
    const fuse_ctx* context = fuse_req_ctx(request);
    return {.uid = context->uid,
            .gid = context->gid,
            .pid = context->pid,
            .groups = &adapter_of(request).groups,
            .door = store::Door::Mount,
            .as_of = adapter_of(request).files.numbers().now()};
}

struct stat to_stat(const Attributes& attributes) {
    struct stat out{};
    out.st_ino = attributes.id.value();
    out.st_mode = type_bits(attributes.kind) | attributes.mode;
    out.st_nlink = attributes.nlink;
    out.st_gid = attributes.gid;
    out.st_size = static_cast<off_t>(attributes.size);
    out.st_blksize = 4096;
    out.st_blocks = static_cast<blkcnt_t>(attributes.blocks);
    out.st_atim.tv_sec = attributes.mtime;
    out.st_mtim.tv_sec = attributes.mtime;
    out.st_ctim.tv_sec = attributes.mtime;
    out.st_ctim.tv_nsec = static_cast<long>(attributes.ctime_nanoseconds());
    return out;
}

fuse_entry_param introduce(MountAdapter& adapter, const Attributes& attributes,
                           const NodeName& name, pid_t thread, Sequence as_of) {
    // The second try of an open must follow a look-up of its own, and thread 0 may always be making one.
    const bool is_uncached =
        attributes.kind == FileKind::File && (thread == 0 || adapter.retries.of(thread));
    const auto [node, generation] = adapter.nodes.introduce(attributes, name, as_of, is_uncached);
    if (is_uncached) adapter.retries.looked_up(thread, node);
    // The kernel makes no third try, so the file must outlast its removal and a handover.
    if (is_uncached && thread != 0) Continuation(adapter.files).expect_open(attributes.id);
    adapter.cache.told(node, attributes);
    fuse_entry_param entry{};
    entry.ino = node.value();
    entry.generation = generation;
    entry.attr = to_stat(attributes);
    entry.attr_timeout = attribute_timeout(attributes);
    entry.entry_timeout = is_uncached ? 0.0 : kAttributeSeconds;
    return entry;
}

std::optional<FileId> directory_of(fuse_req_t request, fuse_ino_t node) {
    const auto found = adapter_of(request).nodes.occupant(KernelNode(node));
    if (found) return *found;
    reply_error(request, found.error());
    return {};
}

void reply_error(fuse_req_t request, const Error& error) {
    fuse_reply_err(request, to_file_error(error.code));
}

void reply_attributes(fuse_req_t request, KernelNode node, const Result<Attributes>& attributes) {
    if (!attributes) return reply_error(request, attributes.error());
    MountAdapter& adapter = adapter_of(request);
    const Nodes::State state = adapter.nodes.state(node);
    const bool is_own = attributes->id == state.own;
    adapter.nodes.told(node, attributes->id);
    if (is_own) adapter.cache.told(node, *attributes);
    // Otherwise the next caller may mean another file.
    const bool may_cache = is_own && attributes->nlink > 0 && !state.is_shared;
    const struct stat out = to_stat(*attributes);
    fuse_reply_attr(request, &out, may_cache ? attribute_timeout(*attributes) : 0.0);
}

void reply_entry(MountAdapter& adapter, fuse_req_t request, const Attributes& attributes,
                 const NodeName& name, Sequence as_of) {
    const fuse_entry_param entry =
        introduce(adapter, attributes, name, fuse_req_ctx(request)->pid, as_of);
    if (fuse_reply_entry(request, &entry) == -ENOENT) adapter.forget(KernelNode(entry.ino), 1);
}

FileSystem::Done<void> answer_status(const ReplyPtr& reply) {
    return
        [reply](Status status) { status ? reply->success() : reply->error(status.error().code); };
}

FileSystem::Done<Attributes> answer_attributes(const ReplyPtr& reply, KernelNode node) {
    return [reply, node](Result<Attributes> attributes) {
        reply->by([&](fuse_req_t request) { reply_attributes(request, node, attributes); });
    };
}

FileSystem::Done<Attributes> answer_entry(MountAdapter& adapter, const ReplyPtr& reply,
                                          NodeName name) {
    return [&adapter, reply, name = std::move(name)](Result<Attributes> attributes) {
        if (!attributes) return reply->error(attributes.error().code);
        reply->by([&](fuse_req_t request) {
            reply_entry(adapter, request, *attributes, name, adapter.files.numbers().now());
        });
    };
}

Order order_of(const Caller& caller, FileSystem::Done<ChangeEffect> done) {
    return {.caller = caller,
            .done = std::move(done),
            .report = Report::Entry,
            .waits = Waits::Limited,
            .before_commit = Connection::note_of_change()};
}

Order order_of(const Caller& caller, FileSystem::Done<Attributes> done) {
    const auto take_entry = [done = std::move(done)](Result<ChangeEffect> effect) {
        if (!effect) return done(tl::unexpected(std::move(effect).error()));
        if (!effect->entry) return done(fail(Errno::StaleHandle));  // removed since
        done(*effect->entry);
    };
    return order_of(caller, FileSystem::Done<ChangeEffect>(take_entry));
}

Order order_of(const Caller& caller, FileSystem::Done<void> done) {
    const auto drop_effect = [done = std::move(done)](Result<ChangeEffect> effect) {
        if (!effect) return done(tl::unexpected(std::move(effect).error()));
        done({});
    };
    return order_of(caller, FileSystem::Done<ChangeEffect>(drop_effect));
}

HandlePtr handle_of(const MountAdapter& adapter, const fuse_file_info* info) {
    return adapter.handles.find(info->fh);
}

OpenMode to_mode(int flags) {
    const int access = flags & O_ACCMODE;
    OpenMode mode;
    mode.read = access != O_WRONLY;
    mode.write = access != O_RDONLY;
    return mode;
}

}  // namespace cfsgate::gateway::fuse
