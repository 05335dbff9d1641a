// SPDX-License-Identifier: Apache-2.0
// Callbacks for open files. Each translates in, calls the façade, translates out.
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <functional>

#include "gateway/fuse/callback.h"
#include "gateway/fuse/targets.h"
#include "gateway/fuse/translate.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::fuse {
namespace {

/// Smaller files keep the content of the opened version until the close.
constexpr std::uint64_t kKeptBytesMax = 4096;

/// Whether the process still has the file open: then a close is one of several descriptors. Read
/// from the kernel's own record, which does not touch the mount.
bool still_open_in_process(pid_t pid, FileId id) {
    if (pid <= 0) return true;
    const std::string directory = "/proc/" + std::to_string(pid) + "/fdinfo";
    // Descriptors are small and dense numbers; a process with more keeps the short delay.
    constexpr int kDescriptorsLookedAt = 256;
    const std::string wanted = "ino:\t" + std::to_string(id.value());
    for (int fd = 0; fd < kDescriptorsLookedAt; ++fd) {
        std::ifstream file(directory + "/" + std::to_string(fd));
        for (std::string line; std::getline(file, line);) {
            if (line == wanted) return true;
        }
    }
    return false;
}

void disarm(MountAdapter& adapter, const HandlePtr& handle) {
    adapter.cache.close(handle->node, *handle->file, handle->cached);
    adapter.locks.released(handle);
    adapter.early.remove(handle);
    adapter.handles.remove(handle->number);
}

/// Fills in what the kernel is to do with the new descriptor.
void arm(MountAdapter& adapter, const RequestName& opened_by, fuse_file_info& info,
         const HandlePtr& handle) {
    if (opened_by.is_sent_again) {
        const HandlePtr unheard = adapter.handles.find_opened_by(opened_by.number);
        if (unheard) disarm(adapter, unheard);
    }
    const OpenFile& file = *handle->file;
    const Nodes::State state = adapter.nodes.state(handle->node);
    const bool is_own = file.id() == state.own;
    if (!is_own) adapter.nodes.share(handle->node);
    const CacheDecision decision =
        adapter.cache.open(handle->node, file, state.is_shared || !is_own);
    info.direct_io = decision.direct_io ? 1 : 0;
    info.keep_cache = decision.keep_cache ? 1 : 0;
    handle->cached = !decision.direct_io;
    if (file.mode().write) {
        info.noflush = file.mode().silent_close ? 1 : 0;
        adapter.held.opened(handle);
    } else {
        info.noflush = adapter.locks.needs_flush(file.id()) ? 0 : 1;
    }
    info.fh = adapter.handles.add(handle, opened_by);
}

void open_now(MountAdapter& adapter, fuse_req_t request, const RequestName& name, Caller caller,
              KernelNode node, Target target, fuse_file_info info) {
    caller.as_of = target.as_of;
    OpenMode mode = to_mode(info.flags);
    // The name led here when this open began, whatever has happened since.
    mode.even_removed = true;
    mode.keep_bytes_max = mode.write ? 0 : kKeptBytesMax;
    const Status current = mode.write ? adapter.early.check_inputs_of(caller.pid) : Status();
    if (!current) return reply_error(request, current.error());
    const bool is_early = adapter.early.is_early();
    auto file = adapter.files.open(caller, target.id, mode);
    if (!file) {
        if (file.error().code == Errno::StaleHandle && caller.pid != 0)
            adapter.retries.begin(caller.pid);
        return reply_error(request, file.error());
    }
    auto handle = std::make_shared<Handle>();
    handle->file = std::move(*file);
    handle->node = node;
    handle->opener = caller;
    arm(adapter, name, info, handle);
    if (is_early) adapter.early.add(handle, handle->file->opened_version());
    if (fuse_reply_open(request, &info) == -ENOENT) disarm(adapter, handle);
}

/// The kernel has found the node in a tree that the state sync may replace.
void open_after_sync(MountAdapter& adapter, fuse_req_t request, KernelNode node,
                     fuse_file_info info, std::optional<OpenRetry> retry) {
    const Caller caller = caller_of(request);
    if (retry) retry->is_outdated = true;
    adapter.files.catch_up([&adapter, reply = adapter.interrupts.watch(request),
                            name = Connection::request_name(), caller, node, retry,
                            info](const Status& synced) {
        if (!synced) return reply->error(synced.error().code);
        reply->by([&](fuse_req_t claimed) {
            const auto meant = file_to_open(adapter, caller.pid, node, info.flags, retry);
            if (!meant) return reply_error(claimed, meant.error());
            open_now(adapter, claimed, name, caller, node, *meant, info);
        });
    });
}

void do_open(fuse_req_t request, fuse_ino_t ino, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const KernelNode node(ino);
    const Caller caller = caller_of(request);
    const RequestName name = Connection::request_name();
    auto retry = adapter.retries.take(caller.pid);
    // The previous process may have taken the record.
    if (!retry && name.is_sent_again) retry.emplace();
    if (to_mode(info->flags).write && adapter.files.must_catch_up(caller, file_of(node)))
        return open_after_sync(adapter, request, node, *info, retry);
    const auto meant = file_to_open(adapter, caller.pid, node, info->flags, retry);
    if (!meant) return reply_error(request, meant.error());
    const FileId id = meant->id;
    // The thread that truncated looks at the result: it was no open(O_TRUNC) then, but truncate(2).
    if (const HandlePtr own = adapter.held.take_own(caller, id)) {
        adapter.publish_truncation(own, [](const Status&) {});
    }
    if (!adapter.held.pending(id))
        return open_now(adapter, request, name, caller, node, *meant, *info);
    const auto later = [&adapter, reply = adapter.interrupts.watch(request), name, node,
                        target = *meant, caller, open_info = *info] {
        reply->by([&](fuse_req_t claimed) {
            open_now(adapter, claimed, name, caller, node, target, open_info);
        });
    };
    if (!adapter.held.wait(id, later)) later();
}

void do_create(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t,
               fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const Caller caller = caller_of(request);
    adapter.retries.take(caller.pid);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto reply = adapter.interrupts.watch(request);
    FileSystem::Done<ChangeEffect> done =
        [&adapter, reply, caller, opened_by = Connection::request_name(),
         place = NodeName{KernelNode(parent), name},
         open_info = *info](Result<ChangeEffect> created) mutable {
            if (!created) return reply->error(created.error().code);
            if (!created->entry) return reply->error(Errno::StaleHandle);  // removed since
            reply->by([&](fuse_req_t claimed) {
                auto handle = std::make_shared<Handle>();
                handle->file = std::move(created->file);
                handle->opener = caller;
                if ((open_info.flags & O_TRUNC) != 0) handle->file->overwrite();
                const fuse_entry_param entry =
                    introduce(adapter, *created->entry, place, caller.pid, handle->file->as_of());
                handle->node = KernelNode(entry.ino);
                arm(adapter, opened_by, open_info, handle);
                const auto answer = [&adapter, claimed, entry, open_info, handle] {
                    if (fuse_reply_create(claimed, &entry, &open_info) != -ENOENT) return;
                    disarm(adapter, handle);
                    adapter.forget(KernelNode(entry.ino), 1);
                };
                // Another node or another door has made the file since the kernel looked. It takes it for new, and sends
                // no truncation.
                const bool is_new = created->version != Version();
                if (is_new || (open_info.flags & O_TRUNC) == 0 || !handle->file->mode().write ||
                    adapter.held.hold(caller, handle->file->id())) {
                    return answer();
                }
                adapter.publish_truncation(handle, [answer](const Status&) { answer(); });
            });
        };
    Order order = order_of(caller, std::move(done));
    CreateMode mode{.exclusive = (info->flags & O_EXCL) != 0, .open = to_mode(info->flags)};
    // Its close would flush nothing, and most tools write so: one request less. Who locks a file reads it as well.
    mode.open->silent_close = mode.open->write && !mode.open->read && !flushes_at_close(name);
    mode.precondition = [&adapter, thread = caller.pid] {
        return adapter.early.check_inputs_of(thread);
    };
    // Without O_EXCL nobody asks who has made the file.
    if (mode.exclusive ? adapter.repeats.answer_new(order, *directory, name, mode.open)
                       : adapter.repeats.answer_applied(order, *directory, name, mode.open)) {
        return;
    }
    adapter.files.create(std::move(order), *directory, name, mode);
}

void do_mknod(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode, dev_t) {
    MountAdapter& adapter = begin(request);
    if (!S_ISREG(mode)) {
        fuse_reply_err(request, ENOSYS);
        return;
    }
    const Caller caller = caller_of(request);
    const auto directory = directory_of(request, parent);
    if (!directory) return;
    const auto reply = adapter.interrupts.watch(request);
    Order order = order_of(caller, answer_entry(adapter, reply, {KernelNode(parent), name}));
    if (adapter.repeats.answer_new(order, *directory, name)) return;
    adapter.files.create(std::move(order), *directory, name, {.exclusive = true});
}

void read_now(MountAdapter& adapter, fuse_req_t request, const HandlePtr& handle, std::size_t size,
              off_t offset) {
    // A change since the open, of which the kernel does not know: it would cut the new content to
    // the old size.
    const auto& old = handle->file->as_opened();
    if (handle->cached && old && !handle->file->is_reused() &&
        adapter.cache.has_size_of(handle->node, *handle->file)) {
        const auto from = std::min<std::size_t>(static_cast<std::size_t>(offset), old->size());
        fuse_reply_buf(request, old->data() + from, std::min(size, old->size() - from));
        return;
    }
    const auto bytes = adapter.files.read(*handle->file, static_cast<std::uint64_t>(offset), size);
    if (!bytes) return reply_error(request, bytes.error());
    fuse_reply_buf(request, bytes->data(), bytes->size());
}

/// Publishes a truncation that is held back for this handle, then goes on.
void publish_held(MountAdapter& adapter, const HandlePtr& handle, HeldTruncations::Done then) {
    if (!adapter.held.take(handle)) return then({});
    adapter.publish_truncation(handle, std::move(then));
}

void do_read(fuse_req_t request, fuse_ino_t, std::size_t size, off_t offset, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const HandlePtr handle = handle_of(adapter, info);
    if (!handle->file->mode().write || !adapter.held.take(handle)) {
        return read_now(adapter, request, handle, size, offset);
    }
    const auto reply = adapter.interrupts.watch(request);
    adapter.publish_truncation(handle, [&adapter, reply, handle, size,
                                        offset](const Status& status) {
        if (!status) return reply->error(status.error().code);
        reply->by([&](fuse_req_t claimed) { read_now(adapter, claimed, handle, size, offset); });
    });
}

void do_write(fuse_req_t request, fuse_ino_t, const char* bytes, std::size_t size, off_t offset,
              fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const HandlePtr handle = handle_of(adapter, info);
    const auto reply = adapter.interrupts.watch(request);
    // Before the hold is taken: where there is no memory, others must not wait for its end.
    std::string data;
    data.reserve(size);
    const bool held = adapter.held.take_for_write(handle);
    const bool appends = (info->flags & O_APPEND) != 0;
    if (Connection::request_name().is_sent_again) {
        const auto repeated = [&adapter, reply, held, handle, size](Result<std::uint32_t> written) {
            if (held) adapter.held.published(handle);
            if (!written) return reply->error(written.error().code);
            if (reply->claim())
                fuse_reply_write(reply->request(), std::min<std::size_t>(*written, size));
        };
        if (adapter.repeats.answer_write(*handle->file->current(), {bytes, size},
                                         static_cast<std::uint64_t>(offset), appends, repeated))
            return;
    }
    WriteMode mode;
    mode.before_commit = [&adapter, node = handle->node,
                          note = Connection::note_of_change()](const UncommittedChange& change) {
        if (note) note(change);
        adapter.cache.wrote(node, change.version);
    };
    mode.path = path_of(adapter, handle);
    // A write that came after the truncation stays, unless this one replaces the content.
    const bool truncates =
        held && ((offset == 0 && !appends) || !adapter.held.is_overtaken(handle));
    mode.truncate = truncates;
    mode.append = appends && !truncates && !handle->file->is_virtual();
    auto at = static_cast<std::uint64_t>(offset);
    if (truncates && appends) at = 0;
    if (truncates && at > 0 && at + size <= limits::kFileBytesMax) {
        data.assign(at, '\0');  // what was there is gone
        at = 0;
    }
    data.append(bytes, size);
    // An overwrite that has lost its hold overtakes the truncations of others once it is applied.
    // Those of its own opener are in no race with it.
    const bool overtakes = !held && at == 0 && !appends && !handle->file->is_virtual() &&
                           handle->file->replaces_content() &&
                           !adapter.held.is_held_by(handle->opener.pid, handle->file->id());
    if (!overtakes) {
        for (const HandlePtr& other : adapter.held.take_others(handle->file->id(), handle)) {
            // A write that truncates the file does so for both handles.
            truncates ? adapter.held.published(other)
                      : adapter.publish_truncation(other, [](const Status&) {});
        }
    }
    adapter.files.write(*handle->file, at, std::move(data), mode,
                        [&adapter, reply, held, size, handle](Result<std::uint32_t> written) {
                            // The truncation that travels with a refused write is not refused; with
                            // one that may still happen it goes along.
                            if (held && !written && written.error().code != Errno::TimedOut) {
                                const auto refuse = [reply, code = written.error().code](
                                                        const Status&) { reply->error(code); };
                                return adapter.publish_truncation(handle, refuse);
                            }
                            if (held) adapter.held.published(handle);
                            if (!written) return reply->error(written.error().code);
                            const std::size_t count = std::min<std::size_t>(*written, size);
                            if (reply->claim()) fuse_reply_write(reply->request(), count);
                        });
}

/// The sequencer does not know what an earlier process has written through a restored handle. A flush
/// fails if a state transfer has discarded that. One that was in flight also waits for its confirmation.
FileSystem::Done<void> with_earlier_writes(MountAdapter& adapter, const HandlePtr& handle,
                                           FileSystem::Done<void> done) {
    return [&adapter, handle, is_sent_again = Connection::request_name().is_sent_again,
            done = std::move(done)](const Status& flushed) {
        if (!flushed) return done(flushed);
        const bool is_discarded = adapter.handles.take_discard(*handle);
        if (!handle->is_restored || !(is_discarded || is_sent_again)) return done({});
        const Continuation earlier(adapter.files);
        const auto file = handle->file->current();
        earlier.confirm(
            {file->opened_version(), earlier.is_configuration(file->id()), is_discarded}, done);
    };
}

void make_durable(MountAdapter& adapter, const HandlePtr& handle, FileSystem::Done<void> done,
                  SyncCall call = SyncCall::Fsync) {
    if (handle->file->mode().write && !handle->file->is_virtual())
        done = with_earlier_writes(adapter, handle, std::move(done));
    publish_held(adapter, handle, [&adapter, handle, done = std::move(done), call](Status status) {
        if (!status) return done(std::move(status));
        adapter.files.fsync(
            *handle->file, [handle, done](Status synced) { done(std::move(synced)); }, call);
    });
}

void do_flush(fuse_req_t request, fuse_ino_t, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const HandlePtr handle = handle_of(adapter, info);
    const pid_t pid = fuse_req_ctx(request)->pid;
    const auto end_locks = [&adapter, handle, owner = info->lock_owner] {
        adapter.locks.flushed(handle->file->id(), owner);
    };
    if (!handle->file->mode().write) {  // nothing was done through it
        end_locks();
        fuse_reply_err(request, 0);
        return;
    }
    // The next owner of the lock must find everything that was done under it. If the caller does not wait for that, his
    // locks end at once: he may get new ones, which must stay.
    const auto done = [reply = adapter.interrupts.watch(request, end_locks),
                       end_locks](const Status& status) {
        reply->by([&](fuse_req_t claimed) {
            end_locks();
            fuse_reply_err(claimed, status ? 0 : to_file_error(status.error().code));
        });
    };
    if (adapter.held.held(handle) && still_open_in_process(pid, handle->file->id())) {
        adapter.held.flushed(handle);
        return done({});
    }
    make_durable(adapter, handle, done, SyncCall::Close);
}

void do_fsync(fuse_req_t request, fuse_ino_t, int, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    const HandlePtr handle = handle_of(adapter, info);
    make_durable(adapter, handle, answer_status(adapter.interrupts.watch(request)));
}

void do_release(fuse_req_t request, fuse_ino_t, fuse_file_info* info) {
    MountAdapter& adapter = begin(request);
    // Sent again, since the daemon was replaced between the release and its answer.
    if (adapter.connection.is_taken_over() && !adapter.handles.knows(info->fh)) {
        fuse_reply_err(request, 0);
        return;
    }
    const HandlePtr handle = handle_of(adapter, info);
    publish_held(adapter, handle, [](const Status&) {});
    disarm(adapter, handle);
    fuse_reply_err(request, 0);
}

}  // namespace

void add_file_operations(fuse_lowlevel_ops& operations) {
    operations.mknod = Callback<do_mknod>::run;
    operations.open = Callback<do_open>::run;
    operations.read = Callback<do_read>::run;
    operations.write = Callback<do_write>::run;
    operations.flush = Callback<do_flush>::run;
    operations.release = Callback<do_release>::run;
    operations.fsync = Callback<do_fsync>::run;
    operations.create = Callback<do_create>::run;
}

}  // namespace cfsgate::gateway::fuse
