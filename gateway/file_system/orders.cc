// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/orders.h"

#include <array>
#include <utility>

#include "store/model/path_rules.h"

namespace cfsgate::gateway {

using replication::Need;
using replication::Outcome;
using replication::Submission;

namespace {

/// The tree around a change; filled inside its batch, read when the change is answered.
struct Watch {
    ChangeEffect effect;
    bool has_crossed = false;
};

std::optional<InodeNumber> written_entry(const Submission& submission) {
    return std::holds_alternative<WriteFile>(submission.operation) ? submission.entry
                                                                   : std::nullopt;
}

void add_outcome(ChangeEffect& effect, const Outcome& outcome) {
    effect.bytes = outcome.bytes;
    effect.id = to_file_id(outcome.inode);
    effect.version = outcome.version;
    effect.sequence = outcome.sequence;
}

/// "Not found" for a directory that was named by its number means that the number is stale.
Error about_parent(const store::Store& store, FileId parent, Error error) {
    if (error.code != Errno::NotFound || to_virtual(parent)) return error;
    const auto view = store.read();
    if (view && !(*view)->inode(to_inode(parent))) error.code = Errno::StaleHandle;
    return error;
}

/// Has the tree looked at right before and right after the change.
std::shared_ptr<Watch> watch(Submission& submission, const MakeNote& note, store::Origin origin,
                             const Entries& entries) {
    share_origin(submission, origin);
    auto watch = std::make_shared<Watch>();
    const auto about = submission.parent ? submission.parent : submission.entry;
    const auto look = [&entries](const store::ReadView& view,
                                 std::optional<InodeNumber> number) -> std::optional<Attributes> {
        if (!number) return {};
        const auto inode = view.inode(*number);
        if (!inode) return {};
        const auto attributes = entries.attributes(view, *inode);
        return attributes ? std::optional<Attributes>(*attributes) : std::nullopt;
    };
    submission.check = [watch, look, about, target = submission.target_parent,
                        check = std::move(submission.check)](const store::ReadView& now,
                                                             const Operation& operation) -> Status {
        if (check) CFSGATE_TRY(check(now, operation));
        watch->effect.directory.before = look(now, about);
        watch->effect.target.before = look(now, target);
        return {};
    };
    submission.annotate = [watch, look, about, target = submission.target_parent, note,
                           entry = written_entry(submission), origin = std::move(origin)](
                              const store::ReadView& after, const store::Applied& applied) {
        watch->effect.directory.after = look(after, about);
        watch->effect.target.after = look(after, target);
        watch->effect.entry = look(after, applied.inode);
        watch->effect.bytes = applied.bytes;
        watch->has_crossed = has_crossed(entry, after, applied);
        const bool is_noted = note && !watch->has_crossed;
        return store::encode_change_note({origin, is_noted ? note(watch->effect) : std::string()});
    };
    return watch;
}

}  // namespace

bool has_crossed(std::optional<InodeNumber> entry, const store::ReadView& after,
                 const store::Applied& applied) {
    if (!entry || *entry == applied.inode) return false;
    const auto written = after.inode(applied.inode);
    return !written || written->size != applied.bytes;
}

void share_origin(Submission& submission, store::Origin& origin) {
    if (changes_configuration(submission.operation)) {
        submission.shared_note = store::encode_change_note({origin});
    } else {
        origin.mark = {};
    }
}

store::Origin Orders::origin_of(const Order& order, const Submission& submission) const {
    return origins_.of(order.caller, &submission.operation);
}

Order Orders::accept(Order order, FileSystem::Done<ChangeEffect> late) const {
    if (order.waits == Waits::Limited) {
        order.done = deadlines_.guard(std::move(order.done), std::move(late));
    }
    return order;
}

void Orders::refuse(const Order& order, Error error, std::initializer_list<FileId> parents) const {
    if (order.report == Report::Around) {
        for (const FileId parent : parents) error = about_parent(store_, parent, std::move(error));
    }
    order.done(tl::unexpected(std::move(error)));
}

void Orders::answer_unchanged(const Order& order, FileId id) const {
    auto now = order.report == Report::Around ? entries_.attributes(order.caller, id)
                                              : entries_.attributes(id);
    if (!now) return order.done(tl::unexpected(std::move(now).error()));
    ChangeEffect effect;
    effect.entry = *now;
    effect.directory = {*now, *now};
    effect.id = id;
    order.done(std::move(effect));
}

Order Orders::with_entry(Order order) const {
    if (order.report == Report::Around) return order;
    order.done = [this, done = std::move(order.done)](Result<ChangeEffect> effect) {
        if (effect) {
            auto now = entries_.attributes(effect->id);
            if (!now) return done(tl::unexpected(std::move(now).error()));
            effect->entry = *now;
        }
        done(std::move(effect));
    };
    return order;
}

void Orders::submit_watched(Submission submission, const Order& order) const {
    // Such a reply promises stable storage. The locks and heartbeats of a local NFS mount are exempt:
    // its users do not outlive a power failure, and waiting for a slow disk would get the node fenced.
    const bool is_local_mount = order.caller.door == store::Door::Nfs && order.caller.is_local();
    if (submission.need >= Need::Agreed) {
        submission.need =
            is_local_mount && is_volatile(submission.operation) ? Need::Agreed : Need::Durable;
    }
    const auto watched = watch(submission, order.note, origin_of(order, submission), entries_);
    const auto parent = submission.parent;
    auto answer = [this, watched, parent, done = order.done](Result<Outcome> outcome) {
        if (outcome && watched->has_crossed) return done(crossed_write());
        if (outcome) {
            add_outcome(watched->effect, *outcome);
            return done(watched->effect);
        }
        Error error = std::move(outcome).error();
        if (parent) error = about_parent(store_, to_file_id(*parent), std::move(error));
        done(tl::unexpected(std::move(error)));
    };
    auto measured = times_.measure(submission.operation, std::move(answer));
    sequencer_.submit(std::move(submission), std::move(measured));
}

/// The submission follows its numbers, which a state transfer can reuse before its turn.
void Orders::guard_numbers(Submission& submission, Sequence as_of) const {
    submission.check =
        [this, as_of, check = std::move(submission.check),
         numbers = std::array{submission.entry, submission.parent, submission.target_parent}](
            const store::ReadView& now, const Operation& operation) -> Status {
        for (const auto& number : numbers) {
            if (number) CFSGATE_TRY(entries_.check_number(as_of, now, to_file_id(*number)));
        }
        return check ? check(now, operation) : Status();
    };
}

void Orders::submit(Submission submission, const Order& order) const {
    if (order.caller.as_of) guard_numbers(submission, *order.caller.as_of);
    if (order.report == Report::Around) return submit_watched(std::move(submission), order);
    store::Origin origin = origin_of(order, submission);
    auto reply = origins_.marks().until_reply(origin.mark.process, order.done);
    share_origin(submission, origin);
    submission.annotate = [this, origin = std::move(origin), mount = MountId::of(order.caller),
                           before_commit = order.before_commit](const store::ReadView&,
                                                                const store::Applied& applied) {
        for (const store::Change& change : applied.changes) {
            if (change.kind == store::Change::Kind::Removed)
                open_files_.set_removed_through(change.inode, mount);
        }
        tell_before_commit(before_commit, applied);
        return store::encode_change_note({origin});
    };
    auto answer = [done = std::move(reply)](Result<Outcome> outcome) {
        if (!outcome) return done(tl::unexpected(std::move(outcome).error()));
        ChangeEffect effect;
        add_outcome(effect, *outcome);
        done(std::move(effect));
    };
    auto measured = times_.measure(submission.operation, std::move(answer));
    sequencer_.submit(std::move(submission), std::move(measured));
}

}  // namespace cfsgate::gateway
