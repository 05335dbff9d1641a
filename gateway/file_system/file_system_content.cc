// SPDX-License-Identifier: Apache-2.0
// Changes of content and attributes, and making them durable.
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "gateway/file_system/access.h"
#include "gateway/file_system/deadlines.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/file_system.h"
#include "gateway/file_system/open_files.h"
#include "gateway/file_system/operation_times.h"
#include "gateway/file_system/orders.h"
#include "gateway/file_system/removed_files.h"
#include "gateway/file_system/submissions.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway {

using replication::Need;
using replication::Outcome;
using replication::Submission;

bool flushes_at_close(std::string_view name) { return !is_temporary_name(name); }

// --- Through an open file ---

/// Keeps the newest of the changes that fsync() has to make durable.
void OpenFile::remember(Sequence sequence) {
    std::uint64_t known = last_write_.load();
    while (known < sequence.value() &&
           !last_write_.compare_exchange_weak(known, sequence.value())) {
    }
}

namespace {

/// Others may replace the file all the time; this is more than chance can take.
constexpr int kFollowsMax = 10;

/// A write on its way.
struct KeptWrite {
    WriteFile write;
    bool needs_flush = false;  ///< before it is answered, since nobody tells of the close
    bool has_crossed = false;
};

bool has_lasting_name(const store::ReadView& now, InodeNumber number) {
    const auto inode = now.inode(number);
    return inode && flushes_at_close(inode->name);
}

}  // namespace

/// Submits a write to the file in the tree. `done` gets it back, for a file that has left the tree.
void FileSystem::submit_write(const std::shared_ptr<OpenFile>& held, WriteFile write,
                              const WriteMode& mode,
                              std::function<void(Result<std::uint32_t>, WriteFile)> done) {
    OpenFile& file = *held;
    const InodeNumber inode = to_inode(file.id());
    const Status allowed = [&]() -> Status {
        const auto view = CFSGATE_TRY(store_.read());
        CFSGATE_TRY(file.check_access(*entries_, *view));
        write.path = view->path_of(inode).value_or("");
        return AccessRules::check_protected(write.path);
    }();
    if (!allowed) return done(tl::unexpected(allowed.error()), std::move(write));
    auto kept = std::make_shared<KeptWrite>(KeptWrite{.write = write});
    Submission submission;
    submission.operation = std::move(write);
    submission.entry = inode;
    submission.append = mode.append;
    // Most files are written at once and closed. Who writes many times flushes at the end.
    submission.need = file.written_.exchange(true) ? Need::Applied : Need::Flushing;
    if (!flushes_at_close(split_path(kept->write.path).name)) submission.need = Need::Soon;
    if (mode.is_durable) submission.need = Need::Durable;
    submission.check = [held, is_wanted = mode.is_wanted,
                        has_room = submissions_->room_for_write(inode)](
                           const store::ReadView& now, const Operation& operation) -> Status {
        if (held->is_displaced()) return fail(Errno::StaleHandle);
        if (is_wanted && !is_wanted()) return fail(Errno::Interrupted, "the request was canceled");
        return has_room(now, operation);
    };
    store::Origin origin = file.origin_;
    const auto reply = origins_->marks().until_reply(
        origin.mark.process,
        Done<std::uint32_t>([kept, done = std::move(done)](Result<std::uint32_t> written) {
            done(std::move(written), std::move(kept->write));
        }));
    share_origin(submission, origin);
    submission.annotate = [note = store::encode_change_note({origin}),
                           before_commit = mode.before_commit, kept, inode,
                           is_silent = file.mode_.silent_close](const store::ReadView& now,
                                                                const store::Applied& applied) {
        kept->has_crossed = has_crossed(inode, now, applied);
        if (!kept->has_crossed) tell_before_commit(before_commit, applied);
        kept->needs_flush = is_silent && has_lasting_name(now, inode);
        return note;
    };
    auto answer = [this, kept, held, reply](Result<Outcome> outcome) {
        if (!outcome) return reply(tl::unexpected(std::move(outcome).error()));
        if (kept->has_crossed) {
            log_->warn("write crossed a replacement: {}: check the file's content",
                       kept->write.path);
            return reply(crossed_write());
        }
        held->remember(outcome->sequence);
        if (!kept->needs_flush) return reply(outcome->bytes);
        sequencer_.sync(outcome->sequence, [reply, bytes = outcome->bytes](const Status& flushed) {
            if (!flushed) return reply(tl::unexpected(flushed.error()));
            reply(bytes);
        });
    };
    auto measured = times_->measure(submission.operation, std::move(answer));
    sequencer_.submit(std::move(submission), std::move(measured));
}

/// Opens the file that has the path now, for all further reads and writes.
Status FileSystem::follow(OpenFile& opened, const OpenedPath& path) {
    Caller opener = opened.opener();
    opener.as_of = numbers_->now();
    const auto id = path.find();
    if (!id || to_virtual(*id)) return fail(Errno::StaleHandle);
    OpenMode mode = opened.mode_;
    mode.even_removed = true;
    auto next = open(opener, *id, mode);
    if (!next)
        return next.error().code == Errno::NoAccess ? fail(Errno::NoAccess)
                                                    : fail(Errno::StaleHandle);
    (*next)->origin_ = opened.origin_;
    if (path.followed) path.followed(**next);
    const MutexLock lock(opened.mutex_);
    opened.successor_.swap(*next);
    return {};
}

/// `follows_left` is 0 for a write that builds on the old content.
void FileSystem::write_or_follow(const std::shared_ptr<OpenFile>& opened, WriteFile write,
                                 WriteMode mode, int follows_left, Done<std::uint32_t> done) {
    const auto file = opened->current();
    const auto then = [this, opened, file, mode, follows_left, done = std::move(done)](
                          Result<std::uint32_t> written, WriteFile again) {
        if (written || written.error().code != Errno::StaleHandle || file->is_displaced())
            return done(std::move(written));
        if (!file->is_removed_elsewhere())
            return done(open_files_->write(to_inode(file->id()), again, mode));
        if (follows_left == 0) return done(std::move(written));
        if (const Status found = follow(*opened, mode.path); !found)
            return done(tl::unexpected(found.error()));
        WriteMode next = mode;
        again.truncate = next.truncate = !mode.append;
        write_or_follow(opened, std::move(again), std::move(next), follows_left - 1, done);
    };
    submit_write(file, std::move(write), mode, then);
}

void FileSystem::write_virtual(VirtualEntry entry, std::uint64_t offset, std::string_view data,
                               const Done<std::uint32_t>& done) {
    const bool says_on = data.starts_with("1\n");
    if (entry != VirtualEntry::Debug || offset != 0 || (!says_on && !data.starts_with("0\n"))) {
        return done(fail(Errno::InputOutput));
    }
    if (options_.set_debug) options_.set_debug(says_on);
    done(2U);
}

void FileSystem::write(OpenFile& file, std::uint64_t offset, std::string data, WriteMode mode,
                       Done<std::uint32_t> done) {
    done = deadlines_->guard(std::move(done));
    if (const auto entry = to_virtual(file.id())) {
        return write_virtual(*entry, offset, data, done);
    }
    if (!sequencer_.quorate()) return done(fail(Errno::NoAccess, "this node has no quorum"));
    if (!mode.append &&
        (offset > limits::kFileBytesMax || data.size() > limits::kFileBytesMax - offset)) {
        return done(fail(Errno::FileTooBig));
    }
    const bool is_at_start = offset == 0 && !mode.append;
    // Without data, it is the truncation that comes before the first write.
    const auto kind = data.empty() ? OpenFile::WriteKind::Plain : file.begin_write(is_at_start);
    const bool overwrites = is_at_start && (mode.truncate || kind != OpenFile::WriteKind::Plain);
    // The usual first write, into an empty file, stays a plain one for peers and for history.
    if (kind == OpenFile::WriteKind::Replacing && !mode.truncate)
        mode.truncate = attributes(file).value_or(Attributes()).size > data.size();
    WriteFile write;
    write.data = std::move(data);
    write.offset = static_cast<std::uint32_t>(offset);
    write.truncate = mode.truncate;
    const int follows = mode.path.find && (overwrites || mode.append) ? kFollowsMax : 0;
    write_or_follow(file.shared_from_this(), std::move(write), std::move(mode), follows,
                    std::move(done));
}

void FileSystem::truncate(OpenFile& file, std::uint64_t size, Done<Attributes> done,
                          BeforeCommit before_commit) {
    done = deadlines_->guard(std::move(done));
    const FileId id = file.id();
    if (const auto entry = to_virtual(id)) {
        if (*entry != VirtualEntry::Debug) return done(fail(Errno::InputOutput));
        return done(entries_->attributes(*entry));
    }
    if (size > limits::kFileBytesMax) return done(fail(Errno::FileTooBig));
    if (!sequencer_.quorate()) return done(fail(Errno::NoAccess, "this node has no quorum"));
    WriteMode mode;
    mode.truncate = true;
    mode.before_commit = std::move(before_commit);
    const auto opened = file.shared_from_this();
    write_or_follow(opened, std::get<WriteFile>(Submissions::truncation("", size)), std::move(mode),
                    0, [this, opened, done](Result<std::uint32_t> written) {
                        if (!written) return done(tl::unexpected(std::move(written).error()));
                        done(attributes(*opened));
                    });
}

void FileSystem::fsync(OpenFile& opened, Done<void> done, SyncCall call) {
    const auto current = opened.current();
    const OpenFile& file = *current;
    done = origins_->marks().until_reply(file.origin_.mark.process, std::move(done));
    const Sequence last(file.last_write_.load());
    if (call == SyncCall::Fsync && last == Sequence()) return sync_directory(std::move(done));
    const auto view = store_.read();
    const auto path = view ? (*view)->path_of(to_inode(file.id())) : fail(Errno::NotFound);
    if (call != SyncCall::Fsync && path && !flushes_at_close(split_path(*path).name))
        return done({});
    if (last == Sequence()) return catch_up(std::move(done));
    // Others may have written to the file, and have it open still.
    const Sequence upto = call == SyncCall::Fsync ? store_.journal_status().appended : last;
    sequencer_.sync_file(last, upto, path && classify_path(*path) == PathClass::Runtime,
                         deadlines_->guard(std::move(done)));
}

void FileSystem::catch_up(Done<void> done) {
    sequencer_.catch_up(deadlines_->guard(std::move(done)));
}

void FileSystem::sync_all(Done<void> done) {
    done = deadlines_->guard(std::move(done));
    sequencer_.sync(store_.journal_status().appended, done);
}

void FileSystem::sync_directory(Done<void> done) {
    done = deadlines_->guard(std::move(done));
    sequencer_.catch_up([this, done](const Status& status) {
        if (!status) return done(tl::unexpected(status.error()));
        sequencer_.sync(store_.journal_status().appended, done);
    });
}

// --- By number ---

void FileSystem::write(Order order, FileId id, std::uint64_t offset, std::string data) {
    order = orders_->accept(std::move(order));
    if (const auto entry = to_virtual(id)) {
        if (!access_->grants(order.caller, access_->mode(*entry), W_OK)) {
            return order.done(fail(Errno::NoAccess));
        }
        const auto answer = [this, order, id, size = data.size()](Result<std::uint32_t> written) {
            if (!written) return order.done(tl::unexpected(written.error()));
            ChangeEffect effect;
            effect.entry = entries_->attributes(*to_virtual(id));
            effect.bytes = static_cast<std::uint32_t>(size);
            effect.id = id;
            order.done(std::move(effect));
        };
        return write_virtual(*entry, offset, data, answer);
    }
    auto submission = submissions_->write(order.caller, id, offset, std::move(data));
    if (!submission) return order.done(tl::unexpected(submission.error()));
    if (std::get<WriteFile>(submission->operation).data.empty())
        return orders_->answer_unchanged(order, id);
    orders_->submit(std::move(*submission), orders_->with_entry(std::move(order)));
}

// --- Attributes ---

Status FileSystem::may_set_mode(const Caller& caller, FileId id, const NewAttributes& wanted) {
    if (wanted.mode) {
        std::string path;
        if (!to_virtual(id)) {
            const auto found = CFSGATE_TRY(store_.read())->path_of(to_inode(id));
            if (found) path = *found;
        }
        CFSGATE_TRY(access_->may_chmod(caller, path, *wanted.mode));
    }
    if (!wanted.uid && !wanted.gid) return {};
    constexpr uid_t kUnchanged = static_cast<uid_t>(-1);
    return access_->may_chown(caller, wanted.uid.value_or(kUnchanged),
                              wanted.gid.value_or(kUnchanged));
}

void FileSystem::set_attributes_virtual(const Order& order, VirtualEntry entry,
                                        const NewAttributes& wanted) {
    const Status allowed = [&]() -> Status {
        CFSGATE_TRY(may_set_mode(order.caller, to_file_id(entry), wanted));
        if (wanted.size) {
            if (!access_->grants(order.caller, access_->mode(entry), W_OK)) {
                return fail(Errno::NoAccess);
            }
            if (entry != VirtualEntry::Debug) return fail(Errno::InputOutput);
        }
        // A shell's `echo 1 > .debug` also asks for a new time.
        const bool times = wanted.mtime || wanted.mtime_is_now;
        if (times && !(wanted.size && entry == VirtualEntry::Debug)) return fail(Errno::NoAccess);
        return {};
    }();
    if (!allowed) return order.done(tl::unexpected(allowed.error()));
    orders_->answer_unchanged(order, to_file_id(entry));
}

namespace {

Status check_guard(const NewAttributes& wanted, const Attributes& found) {
    if (!wanted.guard) return {};
    if (wanted.guard->seconds == found.mtime &&
        wanted.guard->nanoseconds == found.ctime_nanoseconds()) {
        return {};
    }
    return fail(Errno::TryAgain, "the entry was modified concurrently");
}

}  // namespace

void FileSystem::change_attributes(Order order, FileId id, NewAttributes wanted) {
    if (const auto entry = to_virtual(id)) return set_attributes_virtual(order, *entry, wanted);
    if (wanted.mtime_is_now) wanted.mtime = options_.clock();
    std::vector<Submission> steps;
    std::optional<Attributes> before;
    const Status ready = [&]() -> Status {
        const auto view = CFSGATE_TRY(store_.read());
        const Inode inode = CFSGATE_TRY(entries_->living(order.caller, *view, id));
        CFSGATE_TRY(entries_->may_see(order.caller, *view, inode));
        before = CFSGATE_TRY(entries_->attributes(*view, inode));
        CFSGATE_TRY(check_guard(wanted, *before));
        CFSGATE_TRY(may_set_mode(order.caller, id, wanted));
        if (wanted.size)
            steps.push_back(CFSGATE_TRY(submissions_->resize(order.caller, id, *wanted.size)));
        if (wanted.mtime) {
            steps.push_back(CFSGATE_TRY(submissions_->set_mtime(order.caller, id, *wanted.mtime)));
        }
        return {};
    }();
    if (!ready) return order.done(tl::unexpected(ready.error()));
    if (steps.empty()) return orders_->answer_unchanged(order, id);
    if (std::holds_alternative<Unlock>(steps.back().operation)) {
        // The lock is gone then.
        order.done = [done = std::move(order.done), before](Result<ChangeEffect> effect) {
            if (effect && !effect->entry) effect->entry = before;
            done(std::move(effect));
        };
    } else {
        order = orders_->with_entry(std::move(order));
    }
    if (wanted.guard) {
        steps[0].check = [this, id, wanted, check = std::move(steps[0].check)](
                             const store::ReadView& now, const Operation& operation) -> Status {
            const Inode inode = CFSGATE_TRY(entries_->living({}, now, id));
            CFSGATE_TRY(check_guard(wanted, CFSGATE_TRY(entries_->attributes(now, inode))));
            return check ? check(now, operation) : Status();
        };
    }
    if (steps.size() == 1) return orders_->submit(std::move(steps[0]), order);
    // The second one's reply speaks for both, and is durable when both are.
    steps[0].need = Need::Applied;
    Order first = order;
    first.note = {};
    first.done = [this, order, second = std::move(steps[1])](Result<ChangeEffect> sized) {
        if (!sized) return order.done(std::move(sized));
        Order rest = order;
        const auto around = sized->directory.before;
        if (order.note) {
            rest.note = [note = order.note, around](ChangeEffect effect) {
                effect.directory.before = around;
                return note(effect);
            };
        }
        rest.done = [done = order.done, around](Result<ChangeEffect> effect) {
            if (effect) effect->directory.before = around;
            done(std::move(effect));
        };
        orders_->submit(second, rest);
    };
    orders_->submit(std::move(steps[0]), first);
}

void FileSystem::set_attributes(Order order, FileId id, NewAttributes wanted) {
    order = orders_->accept(std::move(order));
    if (order.report == Report::Entry) {
        // Whether it was removed before the call or during it.
        order.done = [this, caller = order.caller, id, wanted,
                      done = std::move(order.done)](Result<ChangeEffect> effect) {
            const bool is_gone = !effect && effect.error().code == Errno::StaleHandle;
            if (!is_gone) return done(std::move(effect));
            const auto removed = open_files_->removal(to_inode(id));
            if (wanted.size && removed && removed->removed_through != MountId::of(caller))
                return done(std::move(effect));
            done(RemovedFiles(*this).change(caller, id, wanted));
        };
    }
    change_attributes(std::move(order), id, wanted);
}

}  // namespace cfsgate::gateway
