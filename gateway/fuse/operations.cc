// SPDX-License-Identifier: Apache-2.0
// Callbacks for names, attributes and directories. Each translates in, calls the façade, translates
// out.
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "gateway/fuse/callback.h"
#include "gateway/fuse/targets.h"
#include "gateway/fuse/translate.h"

namespace cfsgate::gateway::fuse {
namespace {

// --- Names ---

void do_lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
    MountAdapter& adapter = begin(request);
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto found = adapter.files.lookup(caller, *directory, name);
    if (!found) {
        adapter.retries.found_nothing(caller.pid);
        return reply_error(request, found.error());
    }
    const NodeName place{KernelNode(parent), name};
    if (!adapter.held.pending(found->id))
        return reply_entry(adapter, request, *found, place, *caller.as_of);
    // The request that has waited sees the result of the other one.
    const auto again = [&adapter, caller, directory, name = place.name,
                        answer = answer_entry(adapter, adapter.interrupts.watch(request), place)] {
        answer(adapter.files.lookup(caller, *directory, name));
    };
    if (!adapter.held.wait(found->id, again)) again();
}

void do_forget(fuse_req_t request, fuse_ino_t ino, std::uint64_t count) {
    adapter_of(request).forget(KernelNode(ino), count);
    fuse_reply_none(request);
}

void do_forget_multi(fuse_req_t request, std::size_t count, fuse_forget_data* forgets) {
    for (std::size_t i = 0; i < count; ++i)
        adapter_of(request).forget(KernelNode(forgets[i].ino), forgets[i].nlookup);
    fuse_reply_none(request);
}

void do_readlink(fuse_req_t request, fuse_ino_t ino) {
    const auto target = begin(request).files.readlink(FileId(ino));
    if (!target) return reply_error(request, target.error());
    fuse_reply_readlink(request, target->c_str());
}

void do_mkdir(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t) {
    MountAdapter& adapter = begin(request);
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto reply = adapter.interrupts.watch(request);
    const auto answer = [&adapter, caller, reply, place = NodeName{KernelNode(parent), name}](
                            const Result<Attributes>& made) {
        if (!made) return reply->error(made.error().code);
        const bool is_answered = reply->by([&](fuse_req_t claimed) {
            reply_entry(adapter, claimed, *made, place, adapter.files.numbers().now());
        });
        // A tool takes a lock under a timer, whose signal ends the wait.
        if (!is_answered) adapter.files.drop_unowned_lock(caller, made->id);
    };
    Order order = order_of(caller, FileSystem::Done<Attributes>(answer));
    if (adapter.repeats.answer_new(order, *directory, name)) return;
    adapter.files.make_directory(std::move(order), *directory, name);
}

void remove(fuse_req_t request, fuse_ino_t parent, const char* name, FileKind kind) {
    MountAdapter& adapter = begin(request);
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto done =
        [&adapter, reply = adapter.interrupts.watch(request)](const Result<ChangeEffect>& removed) {
            if (!removed) return reply->error(removed.error().code);
            adapter.nodes.deleted_here(removed->id);
            reply->success();
        };
    Order order = order_of(caller, FileSystem::Done<ChangeEffect>(done));
    if (adapter.repeats.answer_removal(order, *directory, name)) return;
    adapter.files.remove(std::move(order), *directory, name, kind);
}

void do_unlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
    remove(request, parent, name, FileKind::File);
}

void do_rmdir(fuse_req_t request, fuse_ino_t parent, const char* name) {
    remove(request, parent, name, FileKind::Directory);
}

void do_rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
               const char* new_name, unsigned flags) {
    MountAdapter& adapter = begin(request);
    // The kernel has found that RENAME_NOREPLACE's target is missing; the operation that peers know
    // cannot carry the condition.
    if (flags != 0) {
        fuse_reply_err(request, EINVAL);
        return;
    }
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto target = directory_of(request, new_parent);
    if (!target) return;
    const auto done =
        [&adapter, reply = adapter.interrupts.watch(request),
         from = NodeName{KernelNode(parent), name},
         to = NodeName{KernelNode(new_parent), new_name}](const Result<ChangeEffect>& renamed) {
            if (!renamed) return reply->error(renamed.error().code);
            // The kernel moves its entry only if it hears of the success.
            reply->by([&](fuse_req_t claimed) {
                adapter.nodes.renamed_here(renamed->id, from, to);
                fuse_reply_err(claimed, 0);
            });
        };
    Order order = order_of(caller, FileSystem::Done<ChangeEffect>(done));
    if (adapter.repeats.answer_rename(order, *directory, name, *target, new_name)) return;
    order.before_commit = [&adapter, note = order.before_commit](const UncommittedChange& change) {
        if (note) note(change);
        for (const KernelNode node : adapter.nodes.of(change.file))
            adapter.cache.wrote(node, change.version);
    };
    adapter.files.rename(std::move(order), *directory, name, *target, new_name);
}

// --- Attributes ---

/// The request may be the permission check of an open, for which the kernel then makes its only retry.
void refuse_getattr(MountAdapter& adapter, fuse_req_t request, const Error& error) {
    const pid_t thread = fuse_req_ctx(request)->pid;
    if (error.code == Errno::StaleHandle && thread != 0 && !adapter.retries.of(thread))
        adapter.retries.begin(thread);
    reply_error(request, error);
}

void do_getattr(fuse_req_t request, fuse_ino_t ino, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const KernelNode node(ino);
    const pid_t thread = fuse_req_ctx(request)->pid;
    const auto meant =
        file_to_describe(adapter, thread, node, info != nullptr ? info->fh : 0, AttributeUse::Read);
    if (!meant) return refuse_getattr(adapter, request, meant.error());
    const Target file = *meant;
    // stdio calls fstat() before its first write. If that waited, the truncation would be published alone.
    if (!adapter.held.pending(file.id) || adapter.held.is_held_by(thread, file.id)) {
        const auto found = adapter.files.attributes(file.id, file.as_of);
        if (!found) return refuse_getattr(adapter, request, found.error());
        return reply_attributes(request, node, found);
    }
    const auto later = [&adapter, file,
                        answer = answer_attributes(adapter.interrupts.watch(request), node)] {
        answer(adapter.files.attributes(file.id, file.as_of));
    };
    if (!adapter.held.wait(file.id, later)) later();
}

void set_size(MountAdapter& adapter, const Caller& caller, const ReplyPtr& reply, KernelNode node,
              FileId id, const HandlePtr& handle, std::uint64_t size) {
    const auto repeated = [&adapter, reply, node, id](const Status& truncated) {
        if (!truncated) return reply->error(truncated.error().code);
        answer_attributes(reply, node)(adapter.files.attributes(id));
    };
    if (Connection::request_name().is_sent_again &&
        adapter.repeats.answer_truncation(id, size, repeated))
        return;
    if (!handle && size == 0 && !to_virtual(id)) {
        const auto attributes = adapter.files.attributes(id);
        // Without quorum it is refused below.
        if (attributes && adapter.files.quorate() && adapter.held.hold(caller, id)) {
            // The old size: with 0 the kernel would show others an empty file until the write.
            return answer_attributes(reply, node)(attributes);
        }
    }
    const bool is_held = handle && adapter.held.take(handle);
    if (size > 0 && !is_held) {
        // Otherwise the new size would keep content that an earlier open has truncated.
        for (const HandlePtr& other : adapter.held.take_others(id, handle))
            adapter.publish_truncation(other, [](const Status&) {});
    }
    if (!handle) {
        NewAttributes wanted;
        wanted.size = size;
        return adapter.files.set_attributes(order_of(caller, answer_attributes(reply, node)), id,
                                            wanted);
    }
    if (!is_held) {
        return adapter.files.truncate(*handle->file, size, answer_attributes(reply, node),
                                      Connection::note_of_change());
    }
    // Both truncations in one step: nothing of the old content may come back.
    WriteMode mode;
    mode.truncate = true;
    mode.path = path_of(adapter, handle);
    adapter.files.write(*handle->file, 0, std::string(size, '\0'), mode,
                        [&adapter, reply, node, handle](Result<std::uint32_t> written) {
                            adapter.held.published(handle);
                            if (!written) return reply->error(written.error().code);
                            answer_attributes(reply, node)(adapter.files.attributes(*handle->file));
                        });
}

void set_times(MountAdapter& adapter, const Caller& caller, const ReplyPtr& reply, KernelNode node,
               FileId id, const struct stat& values, int to_set) {
    if ((to_set & FUSE_SET_ATTR_MTIME) == 0) {
        return answer_attributes(reply, node)(adapter.files.attributes(id));  // atime is not kept
    }
    NewAttributes wanted;
    wanted.mtime_is_now = (to_set & FUSE_SET_ATTR_MTIME_NOW) != 0;
    wanted.mtime = values.st_mtim.tv_sec;
    adapter.files.set_attributes(order_of(caller, answer_attributes(reply, node)), id, wanted);
}

void do_setattr(fuse_req_t request, fuse_ino_t ino, struct stat* values, int to_set,
                fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const KernelNode node(ino);
    Caller caller = caller_of(request);
    const auto meant = file_to_describe(adapter, caller.pid, node, info != nullptr ? info->fh : 0,
                                        AttributeUse::Change);
    if (!meant) return reply_error(request, meant.error());
    const FileId id = meant->id;
    caller.as_of = meant->as_of;
    const auto reply = adapter.interrupts.watch(request);
    NewAttributes mode;
    if ((to_set & FUSE_SET_ATTR_MODE) != 0) mode.mode = values->st_mode;
    if ((to_set & FUSE_SET_ATTR_UID) != 0) mode.uid = values->st_uid;
    if ((to_set & FUSE_SET_ATTR_GID) != 0) mode.gid = values->st_gid;
    if (const auto status = adapter.files.may_set_mode(caller, id, mode); !status) {
        return reply->error(status.error().code);
    }
    if ((to_set & FUSE_SET_ATTR_SIZE) != 0) {
        const HandlePtr handle =
            info != nullptr && info->fh != 0 ? handle_of(adapter, info) : nullptr;
        return set_size(adapter, caller, reply, node, id, handle,
                        static_cast<std::uint64_t>(values->st_size));
    }
    set_times(adapter, caller, reply, node, id, *values, to_set);
}

/// No entry has extended attributes. Backup programs count an error here as a failure.
void do_listxattr(fuse_req_t request, fuse_ino_t, std::size_t size) {
    begin(request);
    size == 0 ? fuse_reply_xattr(request, 0) : fuse_reply_buf(request, nullptr, 0);
}

void do_statfs(fuse_req_t request, fuse_ino_t) {
    const FileSystemStatistics statistics = begin(request).files.statfs();
    struct statvfs out{};
    out.f_bsize = statistics.block_bytes;
    out.f_frsize = statistics.block_bytes;
    out.f_blocks = statistics.blocks;
    out.f_bfree = statistics.blocks_free;
    out.f_bavail = statistics.blocks_free;
    out.f_files = statistics.files;
    out.f_ffree = statistics.files_free;
    out.f_favail = statistics.files_free;
    out.f_namemax = statistics.name_bytes_max;
    fuse_reply_statfs(request, &out);
}

// --- Directories ---

constexpr std::size_t kListedNameBytesMax = 1024;

/// Fills one reply of the kernel's size with entries.
class ListingBuffer {
public:
    ListingBuffer(MountAdapter& adapter, fuse_req_t request, KernelNode directory, Sequence as_of,
                  std::size_t size, bool plus)
        : adapter_(adapter),
          request_(request),
          directory_(directory),
          as_of_(as_of),
          bytes_(size, '\0'),
          plus_(plus) {}

    bool add(const DirectoryEntry& entry) {
        const std::string name(entry.name);
        // Older kernels fail the whole listing for such a name, which only peers make.
        if (name.size() > kListedNameBytesMax) return true;
        char* at = bytes_.data() + used_;
        const std::size_t room = bytes_.size() - used_;
        const auto next = static_cast<off_t>(entry.cookie);
        std::size_t needed = 0;
        if (plus_) {
            needed = fuse_add_direntry_plus(request_, nullptr, 0, name.c_str(), nullptr, next);
            if (needed > room) return false;
            fuse_entry_param param{};
            if (entry.attributes) {
                param = introduce(adapter_, *entry.attributes, {directory_, name},
                                  fuse_req_ctx(request_)->pid, as_of_);
            } else {
                param.attr.st_ino = entry.id.value();
                param.attr.st_mode = S_IFDIR;
            }
            fuse_add_direntry_plus(request_, at, room, name.c_str(), &param, next);
        } else {
            struct stat info{};
            info.st_ino = entry.id.value();
            info.st_mode = type_bits(entry.kind);
            needed = fuse_add_direntry(request_, at, room, name.c_str(), &info, next);
        }
        if (needed > room) return false;
        used_ += needed;
        return true;
    }

    void send() { fuse_reply_buf(request_, bytes_.data(), used_); }

private:
    MountAdapter& adapter_;
    fuse_req_t request_;
    KernelNode directory_;
    Sequence as_of_;
    std::string bytes_;
    std::size_t used_ = 0;
    bool plus_;
};

void list(fuse_req_t request, fuse_ino_t ino, std::size_t size, off_t offset, bool plus) {
    MountAdapter& adapter = begin(request);
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, ino);
    if (!directory) return;
    ListingBuffer buffer(adapter, request, KernelNode(ino), *caller.as_of, size, plus);
    const auto status =
        adapter.files.readdir(caller, *directory, static_cast<std::uint64_t>(offset),
                              plus ? Listing::WithAttributes : Listing::NamesOnly,
                              [&](const DirectoryEntry& entry) { return buffer.add(entry); });
    if (!status) return reply_error(request, status.error());
    buffer.send();
}

void do_opendir(fuse_req_t request, fuse_ino_t ino, fuse_file_info* info) {
    begin(request);
    if (directory_of(request, ino)) fuse_reply_open(request, info);
}

void do_readdir(fuse_req_t request, fuse_ino_t ino, std::size_t size, off_t offset,
                fuse_file_info*) {
    list(request, ino, size, offset, false);
}

void do_readdirplus(fuse_req_t request, fuse_ino_t ino, std::size_t size, off_t offset,
                    fuse_file_info*) {
    list(request, ino, size, offset, true);
}

void do_releasedir(fuse_req_t request, fuse_ino_t, fuse_file_info*) { fuse_reply_err(request, 0); }

void do_fsyncdir(fuse_req_t request, fuse_ino_t, int, fuse_file_info*) {
    MountAdapter& adapter = begin(request);
    // The kernel locks the directory until the answer, so whoever has changed nothing must not keep others waiting.
    if (fuse_req_ctx(request)->uid != 0) {
        fuse_reply_err(request, 0);
        return;
    }
    adapter.files.sync_directory(answer_status(adapter.interrupts.watch(request)));
}

void do_init(void*, fuse_conn_info* connection) {
    // libfuse offers 256 pages. The kernel rejects reads into a buffer smaller than that offer.
    connection->max_write = std::min(connection->max_write, Connection::kWriteBytesMax);
    // See held_truncations.h: with it the kernel itself shows size 0 from open to the first write.
    connection->want &= ~static_cast<unsigned>(FUSE_CAP_ATOMIC_O_TRUNC);
    connection->want |= connection->capable & (FUSE_CAP_READDIRPLUS | FUSE_CAP_AUTO_INVAL_DATA |
                                               FUSE_CAP_ASYNC_READ | FUSE_CAP_PARALLEL_DIROPS);
}

fuse_lowlevel_ops make_operations() {
    fuse_lowlevel_ops ops{};
    ops.init = do_init;
    ops.lookup = Callback<do_lookup>::run;
    ops.forget = Callback<do_forget>::run;
    ops.forget_multi = Callback<do_forget_multi>::run;
    ops.getattr = Callback<do_getattr>::run;
    ops.setattr = Callback<do_setattr>::run;
    ops.listxattr = Callback<do_listxattr>::run;
    ops.readlink = Callback<do_readlink>::run;
    ops.mkdir = Callback<do_mkdir>::run;
    ops.unlink = Callback<do_unlink>::run;
    ops.rmdir = Callback<do_rmdir>::run;
    ops.rename = Callback<do_rename>::run;
    ops.opendir = Callback<do_opendir>::run;
    ops.readdir = Callback<do_readdir>::run;
    ops.readdirplus = Callback<do_readdirplus>::run;
    ops.releasedir = Callback<do_releasedir>::run;
    ops.fsyncdir = Callback<do_fsyncdir>::run;
    ops.statfs = Callback<do_statfs>::run;
    add_file_operations(ops);
    add_lock_operations(ops);
    return ops;
}

}  // namespace

const fuse_lowlevel_ops& operations() {
    static const fuse_lowlevel_ops ops = make_operations();
    return ops;
}

}  // namespace cfsgate::gateway::fuse
