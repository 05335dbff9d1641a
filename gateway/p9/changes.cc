// SPDX-License-Identifier: Apache-2.0
// Requests that change the tree, and those that make changes durable.
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "gateway/p9/operations.h"
#include "gateway/p9/truncation.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::p9 {
namespace {

/// A fid's caller, for a change that runs later.
struct Asker {
    explicit Asker(const Fid& fid) : served_as(fid.user->as), as_of(fid.as_of) {}
    ServedAsPtr served_as;
    Sequence as_of;
};

/// Keeps the caller until it is answered.
Order order_of(const Asker& as, FileSystem::Done<ChangeEffect> done) {
    return {.caller = as.served_as->caller(as.as_of),
            .note = {},
            .done = [as, done = std::move(done)](
                        Result<ChangeEffect> effect) { done(std::move(effect)); },
            .report = Report::Entry,
            .waits = Waits::Limited};
}

/// The answer has no content. `finish` gives it if a success also changes the session.
FileSystem::Done<ChangeEffect> answer_plainly(const OutcomePtr& outcome, Finish finish = {}) {
    return [outcome, finish = std::move(finish)](const Result<ChangeEffect>& effect) {
        if (effect && finish) return outcome->give(finish);
        outcome->give(effect ? Reply() : refusal(effect.error()));
    };
}

/// The answer is the entry's qid.
FileSystem::Done<ChangeEffect> answer_qid(const OutcomePtr& outcome) {
    return [outcome](const Result<ChangeEffect>& effect) {
        if (!effect) return outcome->give(refusal(effect.error()));
        ByteWriter out;
        put_qid(out, *effect->entry);
        outcome->give(Reply{out.take(), {}, 0});
    };
}

/// Performs a truncation that has waited, if there is one, and then makes all of the file durable.
void make_durable(FileSystem& files, const OpenedPtr& opened, bool is_cut, SyncCall call,
                  const OutcomePtr& outcome, const FileSystem::Done<void>& done) {
    const auto sync = [&files, opened, call, done] {
        files.fsync(
            *opened->file, [opened, done](Status synced) { done(std::move(synced)); }, call);
    };
    if (!is_cut) return sync();
    truncate_held(files, opened, outcome, [sync, done](const Status& truncated) {
        if (!truncated) return done(truncated);
        sync();
    });
}

/// Linux discards the reply to Tclunk, so close(2) cannot report a failed flush. A change through an
/// open file is therefore flushed, as a close would do it, before its own reply.
void give_when_durable(FileSystem& files, const std::shared_ptr<OpenFile>& file,
                       const OutcomePtr& outcome, Finish finish) {
    if (file->is_virtual()) return outcome->give(std::move(finish));
    const auto done = [file, outcome, finish = std::move(finish)](const Status& synced) {
        synced ? outcome->give(finish) : outcome->give(synced);
    };
    files.fsync(*file, done, SyncCall::Close);
}

void release_locks(FileSystem& files, const Opened& opened) {
    for (const LockOwner& owner : opened.lock_owners) {
        files.locks().release(opened.file->id(), owner);
    }
}

Reply written(std::size_t count) {
    ByteWriter out;
    out.put(static_cast<std::uint32_t>(count));
    return {out.take(), {}, 0};
}

}  // namespace

// --- Files ---

/// The fid, which was the directory's, becomes the open file's.
Answer do_lcreate(Session& session, const Message& request, ByteReader& in) {
    const auto number = in.take<std::uint32_t>();
    const std::string name(take_text(in));
    const auto flags = in.take<std::uint32_t>();
    in.take<std::uint32_t>();  // mode and group follow from the path
    in.take<std::uint32_t>();
    if (!in.finish("Tlcreate")) return malformed(session);
    const Fid* directory = session.find(number);
    const std::uint32_t access = flags & kOpenAccess;
    if (directory == nullptr || directory->opened) return refusal(EBADF);
    if (access == kOpenAccess) return refusal(EINVAL);
    CreateMode mode;
    mode.exclusive = (flags & kOpenExclusive) != 0;
    mode.open = OpenMode{.read = access != kOpenWriteOnly, .write = access != 0};
    const auto finish = [number, flags, name](Session& self, const ChangeEffect& effect) {
        Fid* fid = self.find(number);
        if (fid == nullptr || fid->opened) return refusal(EBADF);
        auto opened = std::make_shared<Opened>();
        opened->file = effect.file;
        opened->append = (flags & kOpenAppend) != 0;
        opened->changed = true;
        const bool cuts = (flags & kOpenTruncate) != 0 && effect.entry->size > 0;
        if ((flags & kOpenTruncate) != 0) effect.file->overwrite();
        if (cuts && effect.file->mode().write) self.hold_cut(opened);
        fid->id = effect.entry->id;
        fid->as_of = effect.file->as_of();
        self.open(*fid, std::move(opened), "/" + name);
        ByteWriter out;
        put_qid(out, *effect.entry);
        out.put(std::uint32_t{0});
        return Reply{out.take(), {}, 0};
    };
    const auto start = [=, &files = session.files(), as = Asker(*directory),
                        parent = session.named(*directory)](const OutcomePtr& outcome) {
        const auto done = [&files, outcome, finish](const Result<ChangeEffect>& effect) {
            if (!effect) return outcome->give(refusal(effect.error()));
            Finish opened = [finish, effect = *effect](Session& self) {
                return finish(self, effect);
            };
            const bool is_new = effect->version != Version();
            if (!is_new) return outcome->give(std::move(opened));
            give_when_durable(files, effect->file, outcome, std::move(opened));
        };
        files.create(order_of(as, done), parent, name, mode);
    };
    return session.change(request, start);
}

Answer do_write(Session& session, const Message& request, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    auto offset = in.take<std::uint64_t>();
    const std::string_view bytes = in.take_bytes(in.take<std::uint32_t>());
    if (!in.finish("Twrite")) return malformed(session);
    if (fid == nullptr || !fid->opened || !fid->opened->file) return refusal(EBADF);
    const OpenedPtr opened = fid->opened;
    if (!opened->file->mode().write) return refusal(EBADF);
    if (bytes.empty()) return written(0);
    opened->used = opened->changed = true;
    const bool is_cut = session.truncations().take(*opened);
    WriteMode mode{.truncate = is_cut,
                   .append = opened->append && !is_cut && !opened->file->is_virtual()};
    mode.path.find = [&files = session.files(), path = fid->path] { return files.resolve(path); };
    if (is_cut && opened->append) offset = 0;
    std::string data;
    const std::size_t zeros = is_cut && offset <= limits::kFileBytesMax ? offset : 0;
    if (zeros > 0) {
        data.assign(zeros, '\0');  // what was there is gone
        offset = 0;
    }
    data.append(bytes);
    auto start = [&files = session.files(), opened, offset, data = std::move(data), mode,
                  size = bytes.size()](const OutcomePtr& outcome) mutable {
        const auto done = [&files, opened, mode, size,
                           outcome](const Result<std::uint32_t>& count) {
            if (count) {
                outcome->note_truncated();
                const std::size_t taken = std::min<std::size_t>(*count, size);
                return give_when_durable(files, opened->file, outcome,
                                         [taken](Session&) { return written(taken); });
            }
            const Reply refused = refusal(count.error());
            // The truncation that travels with a refused write is not refused. One that may still happen is not
            // overtaken by another.
            if (!mode.truncate || count.error().code == Errno::TimedOut)
                return outcome->give(refused);
            truncate_held(files, opened, outcome,
                          [outcome, refused](const Status&) { outcome->give(refused); });
        };
        files.write(*opened->file, offset, std::move(data), mode, done);
    };
    return session.change(request, std::move(start), is_cut ? opened : nullptr, zeros);
}

Answer do_fsync(Session& session, const Message& request, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    // Clients of before 2011 do not say whether the content is enough.
    if (in.remaining() > 0) in.take<std::uint32_t>();
    if (!in.finish("Tfsync")) return malformed(session);
    if (fid == nullptr || !fid->opened) return refusal(EBADF);
    const OpenedPtr opened = fid->opened;
    if (!opened->file) {
        return session.change(request, [&files = session.files()](const OutcomePtr& outcome) {
            files.sync_directory([outcome](const Status& synced) { outcome->give(synced); });
        });
    }
    const bool is_cut = session.truncations().take(*opened);
    const auto start = [&files = session.files(), opened, is_cut](const OutcomePtr& outcome) {
        make_durable(files, opened, is_cut, SyncCall::Fsync, outcome,
                     [outcome](const Status& synced) { outcome->give(synced); });
    };
    return session.change(request, start, is_cut ? opened : nullptr);
}

/// Only a truncation without a write is still to be performed and flushed here. The fid is gone in any case.
Answer do_clunk(Session& session, const Message& request, ByteReader& in) {
    const auto number = in.take<std::uint32_t>();
    if (!in.finish("Tclunk")) return malformed(session);
    const auto fid = session.remove(number);
    if (!fid) return refusal(EBADF);
    const OpenedPtr opened = fid->opened;
    if (!opened || !opened->file) return Reply();
    const bool is_cut = session.truncations().take(*opened);
    if (!opened->changed) {
        release_locks(session.files(), *opened);
        return Reply();
    }
    const auto start = [&files = session.files(), opened, is_cut](const OutcomePtr& outcome) {
        // The next owner of the lock must find everything that was done under it.
        const auto done = [&files, opened, outcome](const Status& synced) {
            release_locks(files, *opened);
            outcome->give(synced);
        };
        make_durable(files, opened, is_cut, SyncCall::Close, outcome, done);
    };
    return session.change(request, start, is_cut ? opened : nullptr);
}

// --- Attributes ---

namespace {

/// The first that is done through a fid that was opened to write: it may be open(O_TRUNC), and wait.
bool begins_file_anew(Session& session, const Opened& opened, std::uint64_t size) {
    if (size != 0 || opened.used || opened.file->is_virtual()) return false;
    // Otherwise it is refused at once.
    return session.files().quorate() && !opened.file->is_displaced();
}

Answer set_size_of_open(Session& session, const Message& request, const OpenedPtr& opened,
                        std::uint64_t size) {
    if (opened->cut && size == 0) return Reply();
    if (begins_file_anew(session, *opened, size)) {
        session.hold_cut(opened);
        return Reply();
    }
    opened->used = opened->changed = true;
    const bool is_cut = session.truncations().take(*opened);
    const auto start = [&files = session.files(), file = opened->file, size,
                        is_cut](const OutcomePtr& outcome) {
        const auto done = [&files, file, outcome](const auto& result) {
            if (!result) return outcome->give(refusal(result.error()));
            outcome->note_truncated();
            give_when_durable(files, file, outcome, [](Session&) { return Reply(); });
        };
        if (!is_cut) return files.truncate(*file, size, done);
        // Both truncations in one step: nothing of the old content may come back.
        if (size > limits::kFileBytesMax) return outcome->give(refusal(EFBIG));
        files.write(*file, 0, std::string(size, '\0'), {.truncate = true, .append = false}, done);
    };
    return session.change(request, start, is_cut ? opened : nullptr,
                          std::min(size, limits::kFileBytesMax));
}

}  // namespace

Answer do_setattr(Session& session, const Message& request, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    const auto valid = in.take<std::uint32_t>();
    const auto is_set = [valid](SetAttribute bit) { return (valid & bit) != 0; };
    const auto mode = in.take<std::uint32_t>();
    const auto uid = in.take<std::uint32_t>();
    const auto gid = in.take<std::uint32_t>();
    const auto size = in.take<std::uint64_t>();
    in.take_bytes(16);  // the time of reading is not kept
    const auto mtime = in.take<std::uint64_t>();
    in.take<std::uint64_t>();
    if (!in.finish("Tsetattr")) return malformed(session);
    if (fid == nullptr) return refusal(EBADF);
    NewAttributes owner;
    if (is_set(kSetMode)) owner.mode = mode;
    if (is_set(kSetUid)) owner.uid = uid;
    if (is_set(kSetGid)) owner.gid = gid;
    const Status allowed = session.files().may_set_mode(fid->caller(), fid->id, owner);
    if (!allowed) return refusal(allowed.error());
    NewAttributes wanted;
    if (is_set(kSetSize)) {
        const bool writes = fid->opened && fid->opened->file && fid->opened->file->mode().write;
        if (writes) return set_size_of_open(session, request, fid->opened, size);
        wanted.size = size;  // the time follows from it
    } else if (is_set(kSetMtime)) {
        wanted.mtime_is_now = !is_set(kSetMtimeGiven);
        wanted.mtime = static_cast<std::int64_t>(mtime);
    } else {
        return Reply();
    }
    // This may be for the name or for a descriptor, so after a move neither file is safe to change.
    const FileId id = fid->opened ? fid->id : session.named(*fid);
    if (id != fid->id && session.files().attributes(fid->caller(), fid->id)) return refusal(ESTALE);
    const auto start = [=, &files = session.files(), as = Asker(*fid)](const OutcomePtr& outcome) {
        files.set_attributes(order_of(as, answer_plainly(outcome)), id, wanted);
    };
    return session.change(request, start, {},
                          std::min(wanted.size.value_or(0), limits::kFileBytesMax));
}

// --- Names ---

Answer do_mkdir(Session& session, const Message& request, ByteReader& in) {
    const Fid* directory = session.find(in.take<std::uint32_t>());
    const std::string name(take_text(in));
    in.take_bytes(8);  // mode and group follow from the path
    if (!in.finish("Tmkdir")) return malformed(session);
    if (directory == nullptr) return refusal(EBADF);
    return session.change(request, [=, &files = session.files(), as = Asker(*directory),
                                    parent = session.named(*directory)](const OutcomePtr& outcome) {
        files.make_directory(order_of(as, answer_qid(outcome)), parent, name);
    });
}

/// Some programs make files by it; devices and pipes there are not.
Answer do_mknod(Session& session, const Message& request, ByteReader& in) {
    const Fid* directory = session.find(in.take<std::uint32_t>());
    const std::string name(take_text(in));
    const auto mode = in.take<std::uint32_t>();
    in.take_bytes(12);
    if (!in.finish("Tmknod")) return malformed(session);
    if (directory == nullptr) return refusal(EBADF);
    if (!S_ISREG(mode) && (mode & S_IFMT) != 0) return refusal(EPERM);
    return session.change(request, [=, &files = session.files(), as = Asker(*directory),
                                    parent = session.named(*directory)](const OutcomePtr& outcome) {
        files.create(order_of(as, answer_qid(outcome)), parent, name, {.exclusive = true});
    });
}

namespace {

Answer remove_entry(Session& session, const Message& request, const Asker& as, FileId parent,
                    const std::string& name, FileKind kind) {
    return session.change(request, [=, &files = session.files()](const OutcomePtr& outcome) {
        files.remove(order_of(as, answer_plainly(outcome)), parent, name, kind);
    });
}

Answer rename_entry(Session& session, const Message& request, const Fid& from,
                    const std::string& name, const Fid& to, const std::string& new_name) {
    const Finish follow = [path = from.path + "/" + name, new_path = to.path + "/" + new_name](
                              Session& self) { return self.follow_rename(path, new_path); };
    const auto start = [=, &files = session.files(), parent = session.named(from),
                        into = session.named(to), as = Asker(from)](const OutcomePtr& outcome) {
        files.rename(order_of(as, answer_plainly(outcome, follow)), parent, name, into, new_name);
    };
    return session.change(request, start);
}

}  // namespace

Answer do_unlinkat(Session& session, const Message& request, ByteReader& in) {
    const Fid* directory = session.find(in.take<std::uint32_t>());
    const std::string name(take_text(in));
    const auto flags = in.take<std::uint32_t>();
    if (!in.finish("Tunlinkat")) return malformed(session);
    if (directory == nullptr) return refusal(EBADF);
    const bool is_directory = (flags & kRemoveDirectory) != 0;
    return remove_entry(session, request, Asker(*directory), session.named(*directory), name,
                        is_directory ? FileKind::Directory : FileKind::File);
}

/// The fid is gone in any case.
Answer do_remove(Session& session, const Message& request, ByteReader& in) {
    const auto number = in.take<std::uint32_t>();
    if (!in.finish("Tremove")) return malformed(session);
    if (session.find(number) == nullptr) return refusal(EBADF);
    const auto fid = session.remove(number);
    if (fid->opened && fid->opened->file) {
        // It was answered before, and the removal may be refused.
        if (fid->opened->cut) session.publish_cut(fid->opened);
        release_locks(session.files(), *fid->opened);
    }
    const auto attributes = session.files().attributes(fid->caller(), session.named(*fid));
    if (!attributes) return refusal(attributes.error());
    const auto place = session.files().place_of(fid->caller(), attributes->id);
    if (!place) return refusal(place.error());
    return remove_entry(session, request, Asker(*fid), place->directory.id, place->name,
                        attributes->kind);
}

Answer do_renameat(Session& session, const Message& request, ByteReader& in) {
    const Fid* from = session.find(in.take<std::uint32_t>());
    const std::string name(take_text(in));
    const Fid* to = session.find(in.take<std::uint32_t>());
    const std::string new_name(take_text(in));
    if (!in.finish("Trenameat")) return malformed(session);
    if (from == nullptr || to == nullptr) return refusal(EBADF);
    return rename_entry(session, request, *from, name, *to, new_name);
}

Answer do_rename(Session& session, const Message& request, ByteReader& in) {
    const Fid* fid = session.find(in.take<std::uint32_t>());
    const Fid* to = session.find(in.take<std::uint32_t>());
    const std::string new_name(take_text(in));
    if (!in.finish("Trename")) return malformed(session);
    if (fid == nullptr || to == nullptr) return refusal(EBADF);
    const std::size_t slash = fid->path.rfind('/');
    const Fid from{
        .user = fid->user, .id = fid->id, .path = fid->path.substr(0, slash), .as_of = fid->as_of};
    return rename_entry(session, request, from, fid->path.substr(slash + 1), *to, new_name);
}

}  // namespace cfsgate::gateway::p9
