// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/trial.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "gateway/control/past.h"
#include "gateway/control/restore/restorer.h"
#include "replication/cluster_sequencer.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kTrialRetry{1};
constexpr std::uint32_t kTrialSecondsMax = 7 * 24 * 3600;

std::uint64_t seconds_since_1970() { return static_cast<std::uint64_t>(std::time(nullptr)); }

/// Otherwise this node may lack changes that were made through another one.
Status require_current_tree(const ControlContext& context) {
    if (context.catch_up_shadow) return context.catch_up_shadow();
    if (context.cluster == nullptr) return {};
    if (!context.cluster->quorate()) return fail(Errno::NoAccess, "this node has no quorum");
    if (context.cluster->cluster_status().configuration.state != replication::GroupState::InSync) {
        return fail(Errno::Busy, "this node is out of sync with the cluster");
    }
    return {};
}

std::string listed_paths(const TrialRecord& record) {
    std::string text;
    for (const std::string& path : record.paths) text += (text.empty() ? "" : ", ") + path;
    return text;
}

}  // namespace

Trial::Trial(ControlContext& context, Logger log) : context_(context), log_(std::move(log)) {
    resume();
    worker_.start("trial", "rolling back a trial", [this] { run(); });
    worker_.wake();
}

Trial::~Trial() {
    stop_.request_stop();
    worker_.stop();
}

void Trial::resume() {
    const auto bytes = store::read_file(context_.state_directory + "/" + store::kTrialFileName);
    if (!bytes && bytes.error().code == Errno::NotFound) return;
    const auto record = bytes ? decode_trial(*bytes) : tl::unexpected(bytes.error());
    Pending found{record.value_or(TrialRecord()), std::chrono::steady_clock::now()};
    if (record) {
        // The clock can be wrong after a reboot, so never wait longer than the whole duration.
        const std::uint64_t left =
            record->deadline - std::min(record->deadline, seconds_since_1970());
        found.due += std::chrono::seconds(std::min<std::uint64_t>(left, record->seconds));
    } else {
        found.failure = record.error().detail;
        log_->error("cannot resume a trial: {}; its snapshot is named try-TIME", found.failure);
    }
    const MutexLock lock(mutex_);
    pending_ = std::move(found);
}

Result<responses::Trial> Trial::begin(const std::vector<std::string>& paths,
                                      std::uint32_t seconds) {
    if (seconds == 0 || seconds > kTrialSecondsMax) {
        return fail(Errno::Invalid, "invalid trial duration: expected 1 second to 7 days");
    }
    TrialRecord record{{}, seconds, 0, CFSGATE_TRY(trial_paths(paths))};
    const MutexLock change(change_mutex_);
    if (const auto other = pending()) {
        if (other->record.paths.empty()) {
            return fail(Errno::Busy, "cannot start a trial: " + other->failure +
                                         "; run cfsgate confirm to discard it");
        }
        return fail(Errno::Busy, "a trial of " + listed_paths(other->record) +
                                     " is pending; run cfsgate confirm, or wait for its rollback");
    }
    if (const Status current = require_current_tree(context_); !current) {
        return fail(current.error().code,
                    "cannot start a trial: " + current.error().detail + "; see cfsgate status");
    }
    record.snapshot =
        CFSGATE_TRY(store::snapshot_with_free_name(context_.store.past(), "try-" + time_suffix()));
    record.deadline = seconds_since_1970() + seconds;
    const Status written =
        store::replace_file(context_.state_directory, store::kTrialFileName, encode_trial(record));
    if (!written) {
        CFSGATE_TRY(forget(record));
        return tl::unexpected(written.error());
    }
    log_->info("trial started: {} will be rolled back in {} s unless confirmed",
               listed_paths(record), seconds);
    {
        const MutexLock lock(mutex_);
        pending_ = {record, std::chrono::steady_clock::now() + std::chrono::seconds(seconds)};
    }
    worker_.wake();
    return *status();
}

Result<responses::Trial> Trial::confirm() {
    const MutexLock change(change_mutex_);
    const auto confirmed = status();
    if (!confirmed) {
        return fail(Errno::NotFound,
                    last_rollback_.empty()
                        ? "no trial is pending on this node; if one has expired, cfsgate history "
                          "shows the rollback"
                        : "cannot confirm: the trial of " + last_rollback_ +
                              " has expired and was rolled back; to reapply your change, run "
                              "cfsgate undo PATH");
    }
    const TrialRecord record = pending()->record;
    CFSGATE_TRY(forget(record));
    last_rollback_.clear();
    log_->info("trial confirmed: {}", listed_paths(record));
    worker_.wake();
    return *confirmed;
}

std::optional<responses::Trial> Trial::status() const {
    const auto found = pending();
    if (!found) return {};
    const auto left =
        std::chrono::ceil<std::chrono::seconds>(found->due - std::chrono::steady_clock::now());
    responses::Trial trial{found->record.paths,
                           found->record.snapshot,
                           static_cast<std::uint64_t>(std::max<std::int64_t>(left.count(), 0)),
                           {}};
    if (!found->failure.empty()) trial.failure = found->failure;
    return trial;
}

void Trial::run() {
    for (auto found = pending(); found && !found->record.paths.empty(); found = pending()) {
        const auto left = found->due - std::chrono::steady_clock::now();
        const Worker::Pause least = found->failure.empty() ? Worker::Pause() : kTrialRetry;
        if (!worker_.pause_until_woken(std::max(left, least))) return;
        roll_back_if_due();
    }
}

void Trial::roll_back_if_due() {
    const MutexLock change(change_mutex_);
    const auto found = pending();
    if (!found || found->due > std::chrono::steady_clock::now()) return;
    Status done = roll_back(found->record);
    if (done) done = forget(found->record);
    if (done) {
        last_rollback_ = listed_paths(found->record);
        return log_->warn("trial rolled back because it was not confirmed: {}", last_rollback_);
    }
    if (done.error().detail != found->failure) {
        log_->warn("cannot roll back the trial yet: {}; retrying", done.error().detail);
    }
    const MutexLock lock(mutex_);
    if (pending_) pending_->failure = done.error().detail;
}

Status Trial::roll_back(const TrialRecord& record) {
    CFSGATE_TRY(require_current_tree(context_));
    // run() retries, so that confirm() never waits behind another process's lock.
    const RestoreOrder order{
        .source = [&] { return tree_at(context_, store::Position(record.snapshot)); },
        .paths = record.paths,
        .credentials = true,
        .removes_absent = true,
        .lock_wait = {}};
    const RestoreOutcome outcome = CFSGATE_TRY(restore_paths(context_, order, stop_.get_token()));
    for (const auto& left : outcome.plan.left) {
        log_->warn("trial rollback skipped a file: {} ({})", left.path, left.why);
    }
    return {};
}

Status Trial::forget(const TrialRecord& record) {
    CFSGATE_TRY(context_.store.check_files());
    CFSGATE_TRY(store::remove_file(context_.state_directory + "/" + store::kTrialFileName));
    CFSGATE_TRY(store::sync_directory(context_.state_directory));
    {
        const MutexLock lock(mutex_);
        pending_.reset();
    }
    const Status deleted = context_.store.past().delete_snapshot(record.snapshot);
    if (!deleted && deleted.error().code != Errno::NotFound) {
        log_->warn("cannot delete the trial's snapshot: {}", deleted.error().detail);
    }
    return {};
}

std::optional<Trial::Pending> Trial::pending() const {
    const MutexLock lock(mutex_);
    return pending_;
}

}  // namespace cfsgate::gateway::daemon
