// SPDX-License-Identifier: Apache-2.0
// The procedures that change the tree. Each is described by its parts, and to_deferred() makes of
// them what is run, kept with the journal and answered.
#include <unistd.h>

#include <utility>

#include "gateway/nfs/padded_append.h"
#include "gateway/nfs/procedures.h"
#include "store/base/clock.h"

namespace cfsgate::gateway::nfs {
namespace {

/// The parts in which changes differ.
struct Parts {
    bool harmless_to_repeat = false;
    std::function<void(Order)> start;
    /// The whole reply, after the change.
    std::function<std::string(const ChangeEffect&)> success;
    std::function<std::string(nfsstat3)> failure;
    /// Kept with the note; may be empty. Called inside the change's transaction.
    std::function<void(const ChangeEffect&, ReplyNote&)> annotate;
};

/// If the outcome is unknown, the client must not try again: a refusal of the second attempt, as after
/// a loss of quorum, would tell the program that nothing was changed.
nfsstat3 status_of(Errno code) {
    const bool unknown = code == Errno::TimedOut || code == Errno::Interrupted;
    return unknown ? NFS3ERR_IO : to_nfsstat3(code);
}

DeferredCall to_deferred(const ExportAdapterPtr& adapter, const Request& request, Parts parts) {
    DeferredCall deferred;
    deferred.harmless_to_repeat = parts.harmless_to_repeat;
    deferred.failure = parts.failure;
    // Holds on to the adapter and to the caller's groups until it is answered.
    deferred.run = [adapter, as = request.as, as_of = request.as_of, parts = std::move(parts)](
                       const RequestKey& key, Answered answered) {
        Order order;
        order.caller = as->caller(as_of);
        order.note = [key, success = parts.success,
                      annotate = parts.annotate](const ChangeEffect& effect) {
            ReplyNote note{key, success(effect), {}, {}};
            if (annotate) annotate(effect, note);
            return encode_reply_note(note);
        };
        order.done = [adapter, as, success = parts.success, failure = parts.failure,
                      answered = std::move(answered)](Result<ChangeEffect> effect) {
            if (effect) return answered({success(*effect), {}, NFS3_OK});
            const nfsstat3 status = status_of(effect.error().code);
            answered({failure(status), {}, static_cast<std::uint32_t>(status)});
        };
        parts.start(std::move(order));
    };
    return deferred;
}

/// Attributes after a failure, where the caller may see them.
wcc_data after_failure(const ExportAdapterPtr& adapter, const Caller& caller, FileId id) {
    const auto attributes = adapter->files.attributes(caller, id);
    Around around;
    if (attributes) around.after = *attributes;
    return to_wcc(around, adapter->file_system);
}

/// A status and one wcc_data: every result of SETATTR, REMOVE and RMDIR, and also a failure of WRITE,
/// CREATE, MKDIR and COMMIT (RFC 1813, 3.3).
std::string wcc_reply(std::uint32_t xid, nfsstat3 status, const wcc_data& wcc) {
    SETATTR3res result{};
    result.status = status;
    auto& body = result.SETATTR3res_u;
    (status == NFS3_OK ? body.resok.obj_wcc : body.resfail.obj_wcc) = wcc;
    return whole_reply(xid, result);
}

/// The parts of a change to the file or directory `id`, with both results as in wcc_reply().
Parts parts_about(const ExportAdapterPtr& adapter, const Request& request, FileId id) {
    Parts parts;
    parts.success = [adapter, xid = request.xid](const ChangeEffect& effect) {
        return wcc_reply(xid, NFS3_OK, to_wcc(effect.directory, adapter->file_system));
    };
    parts.failure = [adapter, as = request.as, as_of = request.as_of, xid = request.xid,
                     id](nfsstat3 status) {
        return wcc_reply(xid, status, after_failure(adapter, as->caller(as_of), id));
    };
    return parts;
}

/// If the client holds the file by a silly name and it has been removed, `change` applies the
/// change to the copy in memory. Any other change of a removed file fails, since it would be lost.
Order or_in_memory(const ExportAdapterPtr& adapter, Order order, FileId id,
                   std::function<Result<ChangeEffect>(const Caller&)> change) {
    order.done = [adapter, id, caller = order.caller, change = std::move(change),
                  done = std::move(order.done)](Result<ChangeEffect> effect) {
        const bool is_removed = !effect && effect.error().code == Errno::StaleHandle;
        if (is_removed && adapter->silly_renames.holder_of(id)) {
            effect = change(caller);
            // To the client, the silly name is a link.
            if (effect && effect->directory.after) effect->directory.after->nlink = 1;
        }
        done(std::move(effect));
    };
    return order;
}

/// CREATE, MKDIR: their results are alike.
std::function<std::string(const ChangeEffect&)> made(const ExportAdapterPtr& adapter,
                                                     const Request& request) {
    return [adapter, xid = request.xid](const ChangeEffect& effect) {
        CREATE3res result{};
        CREATE3resok& ok = result.CREATE3res_u.resok;
        std::string handle;
        if (effect.entry) {
            // It has no sequence yet inside its transaction, and none if the file was there.
            const bool is_committed = effect.sequence != Sequence();
            handle = adapter->handle_of(
                effect.entry->id, is_committed ? effect.sequence : adapter->files.numbers().now());
            ok.obj.handle_follows = TRUE;
            ok.obj.post_op_fh3_u.handle.data.data_val = handle.data();
            ok.obj.post_op_fh3_u.handle.data.data_len = static_cast<u_int>(handle.size());
        }
        ok.obj_attributes = to_post_op(effect.entry, adapter->file_system);
        ok.dir_wcc = to_wcc(effect.directory, adapter->file_system);
        return whole_reply(xid, result);
    };
}

}  // namespace

Answer nfs3_setattr(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<SETATTR3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const auto id = adapter->id_of((*arguments)->object);
    if (!id) return refuse<SETATTR3res>(request, id.error());
    NewAttributes wanted = to_new_attributes((*arguments)->new_attributes);
    if ((*arguments)->guard.check != FALSE) {
        const nfstime3& ctime = (*arguments)->guard.sattrguard3_u.obj_ctime;
        wanted.guard = NewAttributes::Guard{ctime.seconds, ctime.nseconds};
    }
    Parts parts = parts_about(adapter, request, *id);
    parts.harmless_to_repeat = !wanted.guard;
    parts.start = [adapter, id = *id, wanted](Order order) {
        NewAttributes now = wanted;
        // The mode of a create means nothing here, and an EXCLUSIVE one sends it afterwards.
        // Callers without write access get the normal check.
        const auto granted = adapter->files.granted(order.caller, id);
        const bool may_write = granted && (*granted & W_OK) != 0;
        if (may_write && (now.mode || now.uid || now.gid) && adapter->creates.take_fresh(id)) {
            now.mode.reset();
            now.uid.reset();
            now.gid.reset();
            now.mtime_is_now = false;  // the create has just set it
        }
        // A truncation sets the time, so that needs no change of its own.
        if (now.size) now.mtime_is_now = false;
        order =
            or_in_memory(adapter, std::move(order), id, [adapter, id, now](const Caller& caller) {
                return RemovedFiles(adapter->files).change(caller, id, now);
            });
        adapter->files.set_attributes(std::move(order), id, now);
    };
    parts.annotate = [id = *id](const ChangeEffect&, ReplyNote& note) { note.file = id; };
    return to_deferred(adapter, request, std::move(parts));
}

Answer nfs3_write(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<WRITE3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const WRITE3args& wanted = **arguments;
    if (wanted.stable > FILE_SYNC || wanted.data.data_len < wanted.count) return BadArguments{};
    const auto id = adapter->id_of(wanted.file);
    if (!id) return refuse<WRITE3res>(request, id.error());
    auto data = std::make_shared<std::string>(wanted.data.data_val, wanted.count);
    Parts parts = parts_about(adapter, request, *id);
    parts.harmless_to_repeat = true;
    parts.start = [adapter, id = *id, offset = wanted.offset, data](Order order) {
        if (is_padded_append(adapter->files, order.caller, id, offset, *data))
            return order.done(fail(Errno::StaleHandle));
        if (adapter->silly_renames.holder_of(id)) {
            order = or_in_memory(
                adapter, std::move(order), id,
                [adapter, id, offset, copy = *data](const Caller& caller) {
                    return RemovedFiles(adapter->files).write(caller, id, offset, copy);
                });
        }
        adapter->files.write(std::move(order), id, offset, std::move(*data));
    };
    // Each change is on stable storage when it is answered, also if less was asked for. The one
    // exception is in Orders::submit_watched().
    parts.success = [adapter, xid = request.xid, count = wanted.count](const ChangeEffect& effect) {
        WRITE3res result{};
        WRITE3resok& ok = result.WRITE3res_u.resok;
        ok.file_wcc = to_wcc(effect.directory, adapter->file_system);
        ok.count = count;
        ok.committed = FILE_SYNC;
        std::copy(adapter->write_verifier.begin(), adapter->write_verifier.end(), ok.verf);
        return whole_reply(xid, result);
    };
    return to_deferred(adapter, request, std::move(parts));
}

namespace {

/// A file of that name that this client has made under that verifier (RFC 1813, 3.3.8): its first
/// answer was lost.
Result<ChangeEffect> made_before(ExportAdapter& adapter, const Caller& caller, FileId directory,
                                 const std::string& name, const CreateVerifier& verifier) {
    const auto there = adapter.files.lookup(caller, directory, name);
    // Not there either: a guest that is configured elsewhere, or a name that no file can have.
    if (!there && there.error().code != Errno::NotFound) return tl::unexpected(there.error());
    if (!there || adapter.creates.find(there->id).verifier != verifier) return fail(Errno::Exists);
    const Attributes above = CFSGATE_TRY(adapter.files.attributes(caller, directory));
    return ChangeEffect{.entry = *there, .directory = {above, above}, .target = {}};
}

void create_exclusive(const ExportAdapterPtr& adapter, Order order, FileId directory,
                      const std::string& name, const CreateVerifier& verifier) {
    Order attempt = order;
    attempt.done = [adapter, order, directory, name, verifier](Result<ChangeEffect> effect) {
        if (effect || effect.error().code != Errno::Exists) return order.done(std::move(effect));
        order.done(made_before(*adapter, order.caller, directory, name, verifier));
    };
    adapter->files.create(std::move(attempt), directory, name, {.exclusive = true});
}

/// An initial size or time is a second change, whose reply answers the create.
Order then_set(const ExportAdapterPtr& adapter, Order order, const NewAttributes& wanted) {
    if (wanted.size.value_or(0) == 0 && !wanted.mtime) return order;
    const auto set = [adapter, order, wanted](Result<ChangeEffect> effect) {
        if (!effect) return order.done(std::move(effect));
        NewAttributes initial;
        initial.size = wanted.size;
        initial.mtime = wanted.mtime;
        adapter->files.set_attributes(order, effect->entry->id, initial);
    };
    return {.caller = order.caller, .done = set};
}

/// RFC 1813, 3.2. The codec refuses a NUL.
bool is_invalid_name(std::string_view name) {
    return name.empty() || name.find('/') != std::string_view::npos;
}

}  // namespace

Answer nfs3_create(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<CREATE3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const createhow3& how = (*arguments)->how;
    const auto id = adapter->id_of((*arguments)->where.dir);
    if (!id) return refuse<CREATE3res>(request, id.error());
    const std::string name = (*arguments)->where.name;
    if (is_invalid_name(name)) return refuse<CREATE3res>(request, NFS3ERR_ACCES);
    CreateVerifier verifier;
    Parts parts = parts_about(adapter, request, *id);
    parts.harmless_to_repeat = how.mode != GUARDED;
    if (how.mode == EXCLUSIVE) {
        verifier.assign(how.createhow3_u.verf, NFS3_CREATEVERFSIZE);
        parts.start = [adapter, id = *id, name, verifier](Order order) {
            create_exclusive(adapter, std::move(order), id, name, verifier);
        };
    } else {
        const NewAttributes wanted = to_new_attributes(how.createhow3_u.obj_attributes);
        const CreateMode mode{.exclusive = how.mode == GUARDED, .size = wanted.size};
        parts.start = [adapter, id = *id, name, mode, wanted](Order order) {
            adapter->files.create(then_set(adapter, std::move(order), wanted), id, name, mode);
        };
    }
    parts.annotate = [adapter, verifier](const ChangeEffect& effect, ReplyNote& note) {
        if (!effect.entry) return;
        note.verifier = verifier;
        note.file = effect.entry->id;
        adapter->creates.add(note, adapter->files.now());
    };
    const auto usual = made(adapter, request);
    // If the file was there before or has got its attributes, the change was one of the file.
    parts.success = [directory = *id, usual](ChangeEffect effect) {
        if (!effect.directory.after || effect.directory.after->id != directory)
            effect.directory = {};
        return usual(effect);
    };
    return to_deferred(adapter, request, std::move(parts));
}

Answer nfs3_mkdir(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<MKDIR3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const auto id = adapter->id_of((*arguments)->where.dir);
    if (!id) return refuse<MKDIR3res>(request, id.error());
    if (is_invalid_name((*arguments)->where.name)) return refuse<MKDIR3res>(request, NFS3ERR_ACCES);
    Parts parts = parts_about(adapter, request, *id);
    parts.start = [adapter, id = *id, name = std::string((*arguments)->where.name)](Order order) {
        adapter->files.make_directory(std::move(order), id, name);
    };
    parts.success = made(adapter, request);
    return to_deferred(adapter, request, std::move(parts));
}

namespace {

/// REMOVE, RMDIR: alike but for their names.
Answer remove(const ExportAdapterPtr& adapter, const Request& request, const diropargs3& object,
              FileKind kind) {
    const auto id = adapter->id_of(object.dir);
    if (!id) return refuse<REMOVE3res>(request, id.error());
    Parts parts = parts_about(adapter, request, *id);
    parts.start = [adapter, directory = *id, name = std::string(object.name), kind](Order order) {
        const auto held = kind == FileKind::File ? file_of_silly_name(name) : std::nullopt;
        if (held && adapter->silly_renames.release(order.caller, *held))
            return order.done(ChangeEffect{});
        adapter->files.remove(std::move(order), directory, name, kind);
    };
    return to_deferred(adapter, request, std::move(parts));
}

}  // namespace

Answer nfs3_remove(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<REMOVE3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    return remove(adapter, request, (*arguments)->object, FileKind::File);
}

Answer nfs3_rmdir(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<RMDIR3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    return remove(adapter, request, (*arguments)->object, FileKind::Directory);
}

Answer nfs3_rename(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<RENAME3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const auto from = adapter->id_of((*arguments)->from.dir);
    const auto to = adapter->id_of((*arguments)->to.dir);
    if (!from || !to) return refuse<RENAME3res>(request, from ? to.error() : from.error());
    if (is_invalid_name((*arguments)->to.name)) return refuse<RENAME3res>(request, NFS3ERR_ACCES);
    Parts parts;
    parts.start = [adapter, client = std::string(request.address), from = *from, to = *to,
                   name = std::string((*arguments)->from.name),
                   new_name = std::string((*arguments)->to.name)](Order order) {
        if (const auto id = from == to ? file_of_silly_name(new_name) : std::nullopt) {
            const auto source = adapter->files.lookup(order.caller, from, name);
            if (source && source->id == *id && source->kind == FileKind::File) {
                return adapter->silly_renames.hold(std::move(order), client, from, name, *id);
            }
        }
        adapter->files.rename(std::move(order), from, name, to, new_name);
    };
    parts.success = [adapter, xid = request.xid](const ChangeEffect& effect) {
        RENAME3res result{};
        RENAME3resok& ok = result.RENAME3res_u.resok;
        ok.fromdir_wcc = to_wcc(effect.directory, adapter->file_system);
        ok.todir_wcc = to_wcc(effect.target, adapter->file_system);
        return whole_reply(xid, result);
    };
    parts.failure = [adapter, as = request.as, as_of = request.as_of, xid = request.xid,
                     from = *from, to = *to](nfsstat3 status) {
        RENAME3res result{};
        result.status = status;
        result.RENAME3res_u.resfail.fromdir_wcc = after_failure(adapter, as->caller(as_of), from);
        result.RENAME3res_u.resfail.todir_wcc = after_failure(adapter, as->caller(as_of), to);
        return whole_reply(xid, result);
    };
    return to_deferred(adapter, request, std::move(parts));
}

// The tree holds files and directories, and the links that it makes by itself.

Answer nfs3_symlink(const ExportAdapterPtr&, const Request& request) {
    if (!Decoded<SYMLINK3args>::whole(request.arguments)) return BadArguments{};
    return refuse<SYMLINK3res>(request, NFS3ERR_NOTSUPP);
}

Answer nfs3_mknod(const ExportAdapterPtr&, const Request& request) {
    const auto arguments = Decoded<MKNOD3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    switch ((*arguments)->what.type) {
        case NF3CHR:
        case NF3BLK:
        case NF3SOCK:
        case NF3FIFO: return refuse<MKNOD3res>(request, NFS3ERR_NOTSUPP);
        case NF3REG:
        case NF3DIR:
        case NF3LNK: break;
    }
    return refuse<MKNOD3res>(request, NFS3ERR_BADTYPE);
}

Answer nfs3_link(const ExportAdapterPtr&, const Request& request) {
    if (!Decoded<LINK3args>::whole(request.arguments)) return BadArguments{};
    return refuse<LINK3res>(request, NFS3ERR_NOTSUPP);
}

Answer nfs3_commit(const ExportAdapterPtr& adapter, const Request& request) {
    const auto arguments = Decoded<COMMIT3args>::whole(request.arguments);
    if (!arguments) return BadArguments{};
    const auto id = adapter->id_of((*arguments)->file);
    if (!id) return refuse<COMMIT3res>(request, id.error());
    const auto reply = [adapter, as = request.as, as_of = request.as_of, xid = request.xid,
                        id = *id](nfsstat3 status) {
        const wcc_data wcc = after_failure(adapter, as->caller(as_of), id);
        if (status != NFS3_OK) return wcc_reply(xid, status, wcc);
        COMMIT3res result{};
        COMMIT3resok& ok = result.COMMIT3res_u.resok;
        ok.file_wcc = wcc;
        std::copy(adapter->write_verifier.begin(), adapter->write_verifier.end(), ok.verf);
        return whole_reply(xid, result);
    };
    const auto allowed = adapter->attributes(request, *id);
    if (!allowed) {
        const nfsstat3 status = to_nfsstat3(allowed.error().code);
        return Reply{reply(status), {}, static_cast<std::uint32_t>(status)};
    }
    DeferredCall deferred;
    deferred.harmless_to_repeat = true;
    deferred.remembered = false;
    deferred.failure = reply;
    deferred.run = [adapter, reply](const RequestKey&, Answered answered) {
        adapter->files.sync_all([reply, answered = std::move(answered)](Status synced) {
            const nfsstat3 status = synced ? NFS3_OK : to_nfsstat3(synced.error().code);
            answered({reply(status), {}, static_cast<std::uint32_t>(status)});
        });
    };
    return deferred;
}

}  // namespace cfsgate::gateway::nfs
