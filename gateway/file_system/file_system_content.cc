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

/// A write on its way.
struct KeptWrite {
    WriteFile write;
    bool needs_flush = false;  ///< before it is answered, since nobody tells of the close
};

bool has_lasting_name(const store::ReadView& now, InodeNumber number) {
    const auto inode = now.inode(number);
    return inode && flushes_at_close(inode->name);
}

}  // namespace

/// Submits a write to an inode, or performs it on what open handles keep of a removed one.
void FileSystem::submit_write(OpenFile& file, InodeNumber inode, Submission submission,
                              WriteMode mode, std::function<void(Result<std::uint32_t>)> done) {
    submission.entry = inode;
    submission.append = mode.append;
    auto kept =
        std::make_shared<KeptWrite>(KeptWrite{std::get<WriteFile>(submission.operation), false});
    // Most files are written at once and closed. Who writes many times flushes at the end.
    submission.need = file.written_.exchange(true) ? Need::Applied : Need::Flushing;
    if (!flushes_at_close(split_path(kept->write.path).name)) submission.need = Need::Soon;
    if (mode.is_durable) submission.need = Need::Durable;
    auto held = file.shared_from_this();
    submission.check = [held, is_wanted = mode.is_wanted,
                        has_room = submissions_->room_for_write(inode)](
                           const store::ReadView& now, const Operation& operation) -> Status {
        if (held->is_displaced()) return fail(Errno::StaleHandle);
        if (is_wanted && !is_wanted()) return fail(Errno::Interrupted, "the request was canceled");
        return has_room(now, operation);
    };
    store::Origin origin = file.origin_;
    done = origins_->marks().until_reply(origin.mark.process, std::move(done));
    share_origin(submission, origin);
    submission.annotate = [note = store::encode_change_note({origin}),
                           before_commit = mode.before_commit, kept, inode,
                           is_silent = file.mode_.silent_close](const store::ReadView& now,
                                                                const store::Applied& applied) {
        tell_before_commit(before_commit, applied);
        kept->needs_flush = is_silent && has_lasting_name(now, inode);
        return note;
    };
    auto answer = [this, inode, mode, kept, held, done = std::move(done)](Result<Outcome> outcome) {
        if (outcome) {
            held->remember(outcome->sequence);
            if (!kept->needs_flush) return done(outcome->bytes);
            return sequencer_.sync(outcome->sequence,
                                   [done, bytes = outcome->bytes](const Status& flushed) {
                                       if (!flushed) return done(tl::unexpected(flushed.error()));
                                       done(bytes);
                                   });
        }
        if (outcome.error().code != Errno::StaleHandle || held->is_displaced()) {
            return done(tl::unexpected(std::move(outcome).error()));
        }
        done(open_files_->write(inode, kept->write, mode));
    };
    auto measured = times_->measure(submission.operation, std::move(answer));
    sequencer_.submit(std::move(submission), std::move(measured));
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
    const InodeNumber inode = to_inode(file.id());
    Submission submission;
    const auto view = store_.read();
    if (const Status allowed = view ? file.check_access(*entries_, **view) : Status(); !allowed) {
        return done(tl::unexpected(allowed.error()));
    }
    const auto path = view ? (*view)->path_of(inode) : fail(Errno::NotFound);
    WriteFile write;
    if (path) write.path = *path;
    write.data = std::move(data);
    write.offset = static_cast<std::uint32_t>(offset);
    write.truncate = mode.truncate;
    submission.operation = std::move(write);
    submit_write(file, inode, std::move(submission), mode, std::move(done));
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
    const InodeNumber number = to_inode(id);
    const auto view = store_.read();
    if (!view) return done(tl::unexpected(view.error()));
    if (const Status allowed = file.check_access(*entries_, **view); !allowed) {
        return done(tl::unexpected(allowed.error()));
    }
    // One that is removed has none, and is cut where open handles keep it.
    const auto path = (*view)->path_of(number);
    if (const Status allowed = AccessRules::check_protected(path ? *path : ""); !allowed) {
        return done(tl::unexpected(allowed.error()));
    }
    Submission submission;
    submission.operation = Submissions::truncation(path ? *path : "", size);
    WriteMode mode;
    mode.truncate = true;
    mode.before_commit = std::move(before_commit);
    submit_write(file, number, std::move(submission), mode,
                 [this, id, done](Result<std::uint32_t> written) {
                     if (!written) return done(tl::unexpected(std::move(written).error()));
                     done(attributes(id));
                 });
}

void FileSystem::fsync(OpenFile& file, Done<void> done, SyncCall call) {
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
        const Inode inode = CFSGATE_TRY(Entries::living(*view, id));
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
            const Inode inode = CFSGATE_TRY(Entries::living(now, id));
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
            done(is_gone ? RemovedFiles(*this).change(caller, id, wanted) : std::move(effect));
        };
    }
    change_attributes(std::move(order), id, wanted);
}

}  // namespace cfsgate::gateway
