// SPDX-License-Identifier: Apache-2.0
// The store's answer to errors, and its way back to service. docs/reference/faults.md has the whole table.
// Which tree.mdb is believed: docs/internals/store.md.
#include <algorithm>

#include "store/base/contain.h"
#include "store/base/reading.h"
#include "store/files/space_probe.h"
#include "store/live/store_impl.h"

namespace cfsgate::store {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kFirstPause{250};
constexpr std::chrono::seconds kLongestPause{10};

std::string text_of(const Error& error) {
    if (!error.detail.empty()) return error.detail;
    return "cannot apply the change: " + std::string(to_string(error.code));
}

/// Tries until the store is well, or has to end.
void keep_recovering(Store& store, Worker& worker, const Logger& log) {
    Clock::duration pause = kFirstPause;
    std::string said;
    while (store.failure() && worker.pause(pause)) {
        const auto recovered = contain("recovering the store", [&] { return store.try_recover(); });
        pause = std::min<Clock::duration>(2 * pause, kLongestPause);
        if (recovered || recovered.error().detail == said) continue;
        said = recovered.error().detail;
        log->warn("store recovery failed, retrying: {}", said);
    }
}

}  // namespace

void StoreImpl::consider(const Error& error) {
    const std::string why = text_of(error);
    if (error.code == Errno::NoSpace) short_of_space_ = true;
    if (health_.begin_trouble(why)) log_->error("cannot store a change: {}", why);
    if (error.code == Errno::Corrupt) return condemn_tree(why);
    if (journal_->failed() || tree_.environment().is_stuck()) fail_store(why, error.code);
}

void StoreImpl::fail_store(std::string_view why, Errno cause) {
    std::string reason = "internal error";  // short enough to need no allocation
    if (!why.empty()) contain("making the store read-only", [&] { reason = why; });
    if (!health_.fail(std::move(reason), cause)) return;
    contain("making the store read-only",
            [&] { log_->critical("store is read-only until the fault is cleared: {}", why); });
    recovery_.wake();
}

// --- Whether tree.mdb can be believed ---

Status StoreImpl::need_whole_tree() {
    const Status whole = tree_.watch().check();
    if (!whole) condemn_tree(whole.error().detail);
    return whole;
}

/// Somebody could not read an entry. One of an earlier tree that he still has in his hands looks like damage
/// too, so the whole tree is read.
void StoreImpl::examine_tree() {
    const ReadingFor purpose("an integrity check");
    const Status whole = tree_.read_whole();
    if (whole) {
        log_->info("integrity check passed: tree.mdb is intact");
    } else if (whole.error().code != Errno::Busy) {
        condemn_tree(whole.error().detail);
    }
    tree_.watch().settle();  // last, since what was read here was told as well
}

void StoreImpl::condemn_tree(const std::string& why) {
    if (tree_.watch().condemn(why)) {
        // Should this process end before the tree is mended, the next one must not believe it either.
        tree_.watch().end();
        const auto noted = state_.distrust_tree();
        if (!noted) log_->error("{}", noted.error().detail);
    }
    // Also if that was known: the way back may have ended since, with this tree.
    fail_store(why + "; rebuilding corrupt tree.mdb from snapshot and journal");
}

// --- The way back ---

Status StoreImpl::try_recover() {
    const MutexLock batch(batch_mutex_);
    CFSGATE_TRY(check_files());
    if (!failure()) {
        if (!short_of_space_) return {};
        CFSGATE_TRY(probe_space(options_.directory, options_.segment_bytes, tree_.environment()));
        CFSGATE_TRY(checkpoints_.write());
        short_of_space_ = false;
        return {};
    }
    CFSGATE_TRY(probe_flush(options_.directory));
    if (start_) {
        CFSGATE_TRY(start_->resume([this] { return past_.remake_tree(journal_->appended()); }));
        start_.reset();
        is_started_ = true;
        maintenance_.wake();
    }
    if (!need_whole_tree()) {
        const Sequence last = journal_->appended();
        CFSGATE_TRY(past_.remake_tree(last));
        state_.trust_tree();
        log_->warn("rebuilt corrupt tree.mdb up to journal record {}; no data was lost",
                   last.value());
    }
    CFSGATE_TRY(tree_.environment().unstick());
    CFSGATE_TRY(checkpoints_.write());
    CFSGATE_TRY(past_.write_snapshot());
    const Sequence published = CFSGATE_TRY(tree_.read())->journal();
    // An exception may have come between the journal and the tree. Its callers were told that nothing is
    // known, and the tree that everybody has seen is without those records.
    if (journal_->appended() > published) CFSGATE_TRY(journal_->undo_write());
    CFSGATE_TRY(journal_->go_on_after(published));
    CFSGATE_TRY(state_.write());
    CFSGATE_TRY(tree_.learn_guests());
    short_of_space_ = false;
    if (health_.end_trouble()) log_->info("store writes have resumed");
    health_.recover();
    CFSGATE_TRY(need_whole_tree());  // somebody may have condemned it in the meantime
    log_->info("store recovered: wrote a snapshot and started a new journal segment");
    return {};
}

void StoreImpl::recover_by_itself() {
    recovery_.start("recovery", "recovering the store",
                    [this] { keep_recovering(*this, recovery_, log_); });
}

}  // namespace cfsgate::store
