// SPDX-License-Identifier: Apache-2.0
// Changes of names.
#include "gateway/file_system/entries.h"
#include "gateway/file_system/file_system.h"
#include "gateway/file_system/orders.h"
#include "gateway/file_system/submissions.h"
#include "store/model/path.h"

namespace cfsgate::gateway {

using replication::Need;

namespace {

/// Others may make and remove the file all the time; this is more than chance can take.
constexpr int kCreateTriesMax = 100;

/// A rename onto itself: success, and nothing happens.
void answer_itself(const FileSystem& files, const Orders& orders, const Order& order, FileId parent,
                   const std::string& name) {
    const auto there = files.lookup(order.caller, parent, name);
    if (!there) return orders.refuse(order, there.error(), {parent});
    ChangeEffect effect;
    effect.entry = *there;
    effect.id = there->id;
    if (order.report == Report::Around) {
        const auto above = files.attributes(order.caller, parent);
        if (!above) return order.done(tl::unexpected(above.error()));
        effect.directory = effect.target = {*above, *above};
    }
    order.done(std::move(effect));
}

}  // namespace

/// A create() under way. Others may make and remove the name at any moment: what is there is taken, what is not
/// is made, until one of the two succeeds.
struct FileSystem::Creation : std::enable_shared_from_this<Creation> {
    FileSystem& files;
    Order order;
    FileId parent;
    std::string name;
    CreateMode mode;
    int tries_left = kCreateTriesMax;

    Creation(FileSystem& owner, Order wanted, FileId directory, std::string wanted_name,
             CreateMode how)
        : files(owner),
          order(std::move(wanted)),
          parent(directory),
          name(std::move(wanted_name)),
          mode(std::move(how)) {}

    bool takes(const Error& error) const { return error.code == Errno::Exists && !mode.exclusive; }
    /// The same order for one of several steps.
    Order step(Done<ChangeEffect> then) const {
        Order next = order;
        next.done = std::move(then);
        next.waits = Waits::Unlimited;
        return next;
    }

    void make_or_take() {
        auto submission = files.submissions_->create(order.caller, parent, name);
        if (!submission) {
            if (takes(submission.error())) return take_existing();
            return files.orders_->refuse(order, submission.error(), {parent});
        }
        if (mode.precondition) {
            submission->check = [first = mode.precondition, check = std::move(submission->check)](
                                    const store::ReadView& now,
                                    const Operation& operation) -> Status {
                CFSGATE_TRY(first());
                return check(now, operation);
            };
        }
        if (mode.open) submission->need = is_temporary_name(name) ? Need::Soon : Need::Applied;
        files.orders_->submit(std::move(*submission),
                              step([self = shared_from_this()](Result<ChangeEffect> effect) {
                                  if (!effect && self->takes(effect.error()))
                                      return self->take_existing();
                                  if (effect) effect = self->complete(std::move(*effect));
                                  self->order.done(std::move(effect));
                              }));
    }

    /// Completes the answer about a file that was just made.
    Result<ChangeEffect> complete(ChangeEffect effect) const {
        if (mode.open) {
            // It may be gone again. The kernel would take that for a stale name and create once more.
            OpenMode opening = *mode.open;
            opening.even_removed = true;
            Caller creator = order.caller;
            creator.as_of = effect.sequence;
            effect.file = CFSGATE_TRY(files.open(creator, effect.id, opening));
            effect.file->remember(effect.sequence);
        }
        if (!effect.entry) effect.entry = CFSGATE_TRY(files.attributes(effect.id));
        return effect;
    }

    void take_existing() {
        Order taking = step([self = shared_from_this()](Result<ChangeEffect> effect) {
            const bool gone = !effect && effect.error().code == Errno::StaleHandle;
            if (!gone) return self->order.done(std::move(effect));
            if (self->tries_left-- == 0 ||
                self->files.submissions_->is_guest_elsewhere(self->parent, self->name)) {
                return self->order.done(fail(Errno::Exists));
            }
            self->make_or_take();
        });
        const Sequence found_at = files.numbers_->now();
        const auto there = files.lookup(taking.caller, parent, name);
        taking.caller.as_of = found_at;
        if (!there) {
            const bool gone = there.error().code == Errno::NotFound;
            return taking.done(gone ? fail(Errno::StaleHandle) : tl::unexpected(there.error()));
        }
        if (there->kind == FileKind::Symlink) return taking.done(fail(Errno::Exists));
        if (mode.open) {
            auto file = files.open(taking.caller, there->id, *mode.open);
            if (!file) return taking.done(tl::unexpected(std::move(file).error()));
            ChangeEffect effect;
            effect.entry = *there;
            effect.id = there->id;
            effect.file = std::move(*file);
            return taking.done(std::move(effect));
        }
        if (there->kind != FileKind::File) return taking.done(fail(Errno::Exists));
        if (!mode.size) return files.orders_->answer_unchanged(taking, there->id);
        NewAttributes size;
        size.size = mode.size;
        files.change_attributes(taking, there->id, size);
    }
};

void FileSystem::create(Order order, FileId parent, std::string name, CreateMode mode) {
    std::make_shared<Creation>(*this, orders_->accept(std::move(order)), parent, std::move(name),
                               std::move(mode))
        ->make_or_take();
}

void FileSystem::make_directory(Order order, FileId parent, std::string name) {
    order = orders_->accept(std::move(order), [this, maker = order.caller](const auto& made) {
        if (made) drop_unowned_lock(maker, made->id);
    });
    auto submission = submissions_->make_directory(order.caller, parent, name);
    if (!submission) return orders_->refuse(order, submission.error(), {parent});
    orders_->submit(std::move(*submission), orders_->with_entry(std::move(order)));
}

void FileSystem::drop_unowned_lock(const Caller& maker, FileId id) {
    auto submission = submissions_->removal_of_lock(id);
    if (!submission) return;  // it is none, or gone
    Order order;
    order.caller = maker;
    order.done = [](const Result<ChangeEffect>&) {};  // else its lease ends it
    orders_->submit(std::move(*submission), order);
}

void FileSystem::remove(Order order, FileId parent, std::string name, FileKind kind,
                        std::optional<FileId> only) {
    order = orders_->accept(std::move(order));
    auto submission = submissions_->remove(order.caller, parent, name, kind);
    if (!submission) return orders_->refuse(order, submission.error(), {parent});
    if (only) {
        submission->check = [inode = to_inode(*only), check = std::move(submission->check)](
                                const store::ReadView& now, const Operation& operation) -> Status {
            if (CFSGATE_TRY(now.resolve(std::get<Delete>(operation).path)) != inode)
                return fail(Errno::NotFound);
            return check(now, operation);
        };
    }
    orders_->submit(std::move(*submission), order);
}

void FileSystem::rename(Order order, FileId parent, std::string name, FileId new_parent,
                        std::string new_name) {
    order = orders_->accept(std::move(order));
    if (parent == new_parent && name == new_name)
        return answer_itself(*this, *orders_, order, parent, name);
    auto submission = submissions_->rename(order.caller, parent, name, new_parent, new_name);
    if (!submission) return orders_->refuse(order, submission.error(), {parent, new_parent});
    orders_->submit(std::move(*submission), order);
}

}  // namespace cfsgate::gateway
