// SPDX-License-Identifier: Apache-2.0
#include "replication/apply/applier.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

const Error kDropped{Errno::TimedOut, "this node left the group; the change may still be applied"};

void drop_one(Work& work) {
    if (auto* change = std::get_if<OrderedChange>(&work)) {
        if (change->own) change->own->done(tl::unexpected(kDropped));
    } else if (auto* prepared = std::get_if<PrepareChange>(&work)) {
        prepared->prepared(std::move(prepared->submission),
                           fail(Errno::Busy, "this node left the group; nothing was sent"));
    }
}

}  // namespace

std::optional<FlushWaiter> answer_caller(OrderedChange& change) {
    if (change.flushed) {
        return FlushWaiter{change.result->sequence,
                           [flushed = std::move(change.flushed)](const Status& status) {
                               if (status) flushed();
                           },
                           FlushWaiter::Kind::Report};
    }
    if (!change.own) return {};
    const Need need = change.own->need;
    if (!change.result) {
        change.own->done(std::move(change.result));
        return {};
    }
    const Sequence upto = change.result->sequence;
    if (need != Need::Durable) {
        change.own->done(std::move(change.result));
        if (need != Need::Flushing) return {};
        return FlushWaiter{upto, [](const Status&) {}};
    }
    return FlushWaiter{upto, [done = std::move(change.own->done),
                              result = std::move(change.result)](const Status& status) {
                           if (status) return done(result);
                           done(tl::unexpected(status.error()));
                       }};
}

void drop_superseded(std::vector<FlushWaiter>& waiters) {
    std::ranges::stable_sort(waiters, {}, &FlushWaiter::kind);
    const auto kept =
        std::unique(waiters.rbegin(), waiters.rend(), [](const auto& a, const auto& b) {
            return a.kind == b.kind && a.kind != FlushWaiter::Kind::Caller;
        });
    waiters.erase(waiters.begin(), kept.base());
}

Applier::Applier(TreeApplier& tree, Callbacks callbacks, Logger log, LineageKeeper* lineage)
    : tree_(tree), lineage_(lineage), callbacks_(std::move(callbacks)), log_(std::move(log)) {}

std::vector<OrderedChange> Applier::perform_next(std::deque<Work>& works) {
    std::vector<OrderedChange> changes;
    while (!works.empty() && std::holds_alternative<OrderedChange>(works.front())) {
        changes.push_back(std::get<OrderedChange>(std::move(works.front())));
        works.pop_front();
    }
    if (!changes.empty()) {
        perform(changes);
        return changes;
    }
    Work work = std::move(works.front());
    works.pop_front();
    if (broken_) {
        drop_one(work);
        return changes;
    }
    std::visit(
        [&](auto& one) {
            if constexpr (!std::is_same_v<std::decay_t<decltype(one)>, OrderedChange>) perform(one);
        },
        work);
    return changes;
}

void Applier::perform(std::vector<OrderedChange>& changes) {
    if (broken_) {
        for (OrderedChange& change : changes) change.result = tl::unexpected(kDropped);
        return;
    }
    std::optional<Basis> weakest;  // of the saves
    for (const OrderedChange& change : changes) {
        const auto* const operation = std::get_if<Operation>(&change.what.operation);
        if (operation != nullptr && changes_configuration(*operation))
            weakest = std::min(weakest.value_or(change.basis), change.basis);
    }
    Status applied;
    if (lineage_ != nullptr) {
        applied = record(
            lineage_->before_changes(weakest.value_or(changes.back().basis), weakest.has_value()));
    }
    if (applied) applied = tree_.apply(changes);
    if (applied) return note_in_lineage(changes);
    // The others apply what is ordered.
    const std::string why =
        "the change may have been applied on other nodes, but cannot be stored on this node: ";
    for (OrderedChange& change : changes) {
        change.result = fail(Errno::TimedOut, why + applied.error().detail);
    }
    break_off(applied.error());
}

/// This node reports the flush of its own changes when their callers wait for it.
void Applier::note_in_lineage(std::vector<OrderedChange>& changes) {
    if (lineage_ == nullptr) return;
    OrderedChange* last = nullptr;
    for (OrderedChange& change : changes) {
        if (!change.result || change.result->version == Version()) continue;
        lineage_->note_change(change.result->version, change.what.from.node, change.change_class);
        if (change.change_class == ChangeClass::HaLock)
            callbacks_.answer(EpochEvent(HaLockWritten{change.use}));
        if (!change.own && changes_configuration(std::get<Operation>(change.what.operation)))
            last = &change;
    }
    break_off_unless(record(lineage_->record_if_due()));
    if (last == nullptr) return;
    last->flushed = [this, report = lineage_->report_of(last->result->version)] {
        if (report) callbacks_.answer(EpochEvent(*report));
    };
}

void Applier::break_off(const Error& error) {
    broken_ = true;
    tree_.stop_reading_updates();
    log_->error("cannot apply a replicated change: {}", error.detail);
    callbacks_.broken(error);
}

/// The group orders nothing for a node that has left, so whatever comes later is of a new time.
void Applier::restart(std::deque<Work> works) {
    drop(std::move(works));
    tree_.stop_reading_updates();
    Status ready;
    if (broken_ || tree_.has_failed()) ready = tree_.recover();
    if (ready && lineage_ != nullptr) ready = lineage_->end_epoch();
    if (ready) broken_ = false;
    callbacks_.restarted(ready);
}

void Applier::drop(std::deque<Work> works) {
    for (Work& work : works) drop_one(work);
}

template <class T>
void Applier::answer(Result<T> result) {
    if (!result) return break_off(result.error());
    callbacks_.answer(std::move(*result));
}

void Applier::break_off_unless(const Status& status) {
    if (!status) break_off(status.error());
}

Status Applier::record(DueWrite due) {
    std::optional<LineageWrite> write = CFSGATE_TRY(std::move(due));
    if (!write) return {};
    if (write->wait == LineageWrite::Wait::Fully) return write_and_report(*write);
    FlushWaiter waiter{write->file.record.sequence,
                       {},
                       FlushWaiter::Kind::Lineage,
                       write->wait == LineageWrite::Wait::Briefly};
    waiter.done = [this, later = std::move(*write)](const Status& flushed) {
        if (!flushed) return;
        if (const Status done = write_and_report(later); !done) callbacks_.broken(done.error());
    };
    callbacks_.after_flush(std::move(waiter));
    return {};
}

Status Applier::write_and_report(const LineageWrite& write) const {
    if (CFSGATE_TRY(lineage_->write(write)) && write.report)
        callbacks_.answer(EpochEvent(*write.report));
    return {};
}

void Applier::begin_epoch(DueWrite due) {
    if (const Status done = record(std::move(due)); !done) return break_off(done.error());
    callbacks_.answer(EpochEvent(lineage_->begun()));
}

void Applier::perform(ReadState& work) {
    StateRead state = tree_.read_state(work);
    if (lineage_ != nullptr && !state.state.empty()) {
        if (const Status described = lineage_->describe(state, work.cluster_version); !described)
            return break_off(described.error());
    }
    callbacks_.answer(std::move(state));
}

void Applier::perform(BeginEpoch& work) { begin_epoch(lineage_->begin(work)); }

void Applier::perform(Seal& work) { break_off_unless(record(lineage_->seal(work))); }

void Applier::perform(ReadUpdates& work) { answer(tree_.read_updates(work)); }

void Applier::perform(ReadMoreUpdates& work) { answer(tree_.read_more_updates(work)); }

void Applier::perform(StopReadingUpdates& /*work*/) { tree_.stop_reading_updates(); }

void Applier::perform(Commit& work) {
    if (!work.begin) return answer(tree_.commit(std::move(work)));
    const auto may_take_over = lineage_->before_takeover(work);
    if (!may_take_over) return break_off(may_take_over.error());
    if (!*may_take_over) {
        // The changes that follow are for the other state. This node leaves the group.
        broken_ = true;
        return callbacks_.answer(EpochEvent(CommitRefused()));
    }
    auto committed = tree_.commit(std::move(work));
    if (committed) begin_epoch(lineage_->after_takeover());
    if (!committed || !broken_) answer(std::move(committed));
}

void Applier::perform(ComputeChecksum& work) { answer(tree_.compute_checksum(work)); }

void Applier::perform(PrepareChange& work) {
    Status ready = tree_.prepare(work.submission);
    work.prepared(std::move(work.submission), std::move(ready));
}

}  // namespace cfsgate::replication
