// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/trial.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "gateway/changes/file_locks.h"
#include "gateway/changes/sources.h"
#include "store/base/display.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

using NoticeState = TrialNotice::State;

constexpr std::chrono::seconds kTrialTick{1};
constexpr std::chrono::seconds kIdleTrialTick{30};
constexpr std::chrono::seconds kTrialLockWait{10};
constexpr std::uint32_t kTrialSecondsMax = 7 * 24 * 3600;
constexpr std::uint64_t kRollbackShownSeconds = 24ULL * 3600;
constexpr std::size_t kTrialPathsMax = 10000;
constexpr std::size_t kRollbackNotesMax = 20;
constexpr const char* kTrialLock = "cfsgate-trial";

std::uint64_t seconds_since_1970() { return static_cast<std::uint64_t>(std::time(nullptr)); }

bool is_shown(const TrialNotice& notice) {
    return notice.state == NoticeState::Pending ||
           (notice.state == NoticeState::RolledBack &&
            notice.record.deadline + kRollbackShownSeconds > seconds_since_1970());
}

responses::Trial describe_trial(const std::string& node, const TrialNotice& notice) {
    const TrialRecord& record = notice.record;
    const bool is_rolled_back = notice.state == NoticeState::RolledBack;
    return {.paths = record.paths,
            .snapshot = record.snapshot,
            .seconds_left = record.deadline - std::min(record.deadline, seconds_since_1970()),
            .node = node,
            .rolled_back = is_rolled_back ? std::optional(record.deadline) : std::nullopt,
            .notes = notice.notes};
}

Result<std::vector<std::string>> with_companions(const store::Store& store,
                                                 const std::vector<std::string>& paths) {
    const auto view = CFSGATE_TRY(store.read());
    std::vector<std::string> nodes;
    if (const auto directory = view->resolve("nodes")) {
        for (const Inode& node : CFSGATE_TRY(view->children_by_name(*directory))) {
            if (node.is_directory()) nodes.push_back(node.name);
        }
    }
    std::vector<std::string> all = paths;
    for (const std::string& path : paths) {
        if (is_within(normalized_path(path), "sdn") &&
            !is_within(normalized_path(path), "sdn/firewall")) {
            return fail(Errno::Invalid,
                        "cannot try '" + path + "': a rollback cannot revert a " +
                            "network that SDN has applied; only sdn/firewall can be tried");
        }
        for (std::string& other : companions_in_trial(normalized_path(path), nodes))
            all.push_back(std::move(other));
    }
    return trial_paths(all);
}

Status require_no_overlap(const store::Store& store, const TrialRecord& record,
                          const std::string& self) {
    for (const auto& [node, notice] : CFSGATE_TRY(read_trial_notices(store))) {
        if (node == self || notice.state != NoticeState::Pending) continue;
        for (const std::string& theirs : notice.record.paths) {
            if (std::ranges::none_of(record.paths, [&](const std::string& path) {
                    return is_within(path, theirs) || is_within(theirs, path);
                })) {
                continue;
            }
            return fail(Errno::Busy, "a trial of " + theirs + " is pending on " + node +
                                         "; run cfsgate confirm or cfsgate try --rollback");
        }
    }
    return {};
}

/// A snapshot contains the notice of its trial, unless a release without notices has taken it.
Result<bool> was_announced(const ChangeContext& context, const TrialRecord& record) {
    const MutexLock lock(context.past_mutex);
    const store::PastState start = CFSGATE_TRY(tree_at(context, record.snapshot));
    const auto notice = decode_trial_notice(store::content_at(
        CFSGATE_TRY(store::list_tree(start)), std::string(kTrialNoticePrefix) + context.node));
    return notice && notice->record.snapshot == record.snapshot;
}

}  // namespace

Trial::Trial(ChangeContext& context, Logger log) : context_(context), log_(std::move(log)) {
    resume();
    worker_.repeat("trial", "rolling back a trial", [this] { return tick(); });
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
    if (paths.size() > kTrialPathsMax) {
        return fail(Errno::Invalid, "cannot try more than " + std::to_string(kTrialPathsMax) +
                                        " paths; name their directories");
    }
    TrialRecord record{{}, seconds, 0, {}};
    record.paths = CFSGATE_TRY(with_companions(context_.store, paths));
    const MutexLock change(change_mutex_);
    if (const auto other = pending()) {
        if (other->record.paths.empty()) {
            return fail(Errno::Busy, "cannot start a trial: " + other->failure +
                                         "; run cfsgate confirm to discard it");
        }
        return fail(Errno::Busy, "a trial of " + joined(other->record.paths) +
                                     " is pending; run cfsgate confirm, or wait for its rollback");
    }
    if (const Status current = context_.require_current_tree(); !current) {
        return fail(current.error().code,
                    "cannot start a trial: " + current.error().detail + "; see cfsgate status");
    }
    TreeWriter writer(context_, "cfsgate try", stop_.get_token());
    FileLocks lock(writer);
    CFSGATE_TRY(lock.take({kTrialLock}, kTrialLockWait));
    CFSGATE_TRY(require_no_overlap(context_.store, record, context_.node));
    const Version version = CFSGATE_TRY(context_.store.read())->head().version;
    record.snapshot = "try-" + time_name(std::time(nullptr));
    record.deadline = seconds_since_1970() + seconds;
    // If the rest fails, the worker removes the notice.
    worker_.wake();
    Status written = write_trial_notice(context_.store, writer, context_.node, {{record, version}});
    if (written) written = context_.store.past().create_snapshot(record.snapshot);
    if (!written)
        return fail(written.error().code, "cannot start a trial: " + written.error().detail);
    written =
        store::replace_file(context_.state_directory, store::kTrialFileName, encode_trial(record));
    if (!written) {
        CFSGATE_TRY(forget(record));
        return fail(written.error().code, "cannot start a trial: " + written.error().detail);
    }
    log_->info("trial started: {} will be rolled back in {} s unless confirmed",
               joined(record.paths), seconds);
    {
        const MutexLock guard(mutex_);
        pending_ = {record, std::chrono::steady_clock::now() + std::chrono::seconds(seconds)};
    }
    worker_.wake();
    return status().value();
}

Result<std::string> Trial::choose_node(const std::optional<std::string>& node) const {
    if (pending() && node.value_or(context_.node) == context_.node) return context_.node;
    std::vector<std::string> found;
    std::string why = "no trial is pending" + (node ? " on " + *node : "");
    for (const responses::Trial& trial : CFSGATE_TRY(others())) {
        if (node.value_or(trial.node) != trial.node) continue;
        if (!trial.rolled_back) {
            found.push_back(trial.node);
        } else if (node || trial.node == context_.node || why.find(':') == std::string::npos) {
            why = "no trial is pending: the one of " + joined(trial.paths) +
                  " was rolled back; to reapply your change, run cfsgate undo PATH";
        }
    }
    if (found.empty()) return fail(Errno::NotFound, why);
    if (found.size() == 1) return found.front();
    return fail(Errno::Invalid,
                "several nodes have a pending trial; name one, as cfsgate status shows them");
}

Result<responses::Trial> Trial::end(Ending ending, const std::optional<std::string>& node) {
    const MutexLock change(change_mutex_);
    // Without quorum, the notice is corrected later.
    if (const Status followed = follow_notice(); !followed)
        log_->debug("cannot update the trial's notice: {}", followed.error().detail);
    const std::string owner = CFSGATE_TRY(choose_node(node));
    if (owner != context_.node || ending == Ending::RollBack)
        return describe_trial(owner, CFSGATE_TRY(decide(ending, owner)));
    responses::Trial confirmed = status().value();
    const TrialRecord record = pending().value().record;
    CFSGATE_TRY(forget(record));
    log_->info("trial confirmed: {}", joined(record.paths));
    if (const Status followed = follow_notice(); !followed) {
        log_->warn("other nodes still show the trial: {}", followed.error().detail);
        confirmed.notes.push_back("warning: the other nodes do not know of this yet (" +
                                  followed.error().detail +
                                  ") and can still roll it back; run cfsgate confirm there too");
    }
    worker_.wake();
    return confirmed;
}

Result<TrialNotice> Trial::decide(Ending ending, const std::string& node) {
    CFSGATE_TRY(context_.require_current_tree());
    TreeWriter writer(context_, "cfsgate try", stop_.get_token());
    FileLocks lock(writer);
    CFSGATE_TRY(lock.take({kTrialLock}, kTrialLockWait));
    const auto own = node == context_.node ? pending() : std::nullopt;
    if (own && own->record.paths.empty()) return fail(Errno::Corrupt, own->failure);
    TrialNotice notice = CFSGATE_TRY(read_trial_notices(context_.store))[node];
    const bool is_unannounced = own && notice.record.snapshot != own->record.snapshot;
    if (is_unannounced || notice.record.paths.empty() || notice.state != NoticeState::Pending)
        return fail(Errno::NotFound, "the trial has just ended; see cfsgate status");
    notice.state = NoticeState::Confirmed;
    if (ending == Ending::RollBack) CFSGATE_TRY(roll_back(notice, own.has_value()));
    CFSGATE_TRY(write_trial_notice(context_.store, writer, node, notice));
    if (own) CFSGATE_TRY(forget(own->record));
    return notice;
}

Status Trial::roll_back(TrialNotice& notice, bool is_own) {
    const store::Position start =
        is_own ? store::Position(notice.record.snapshot) : store::Position(notice.version);
    const auto load = [&]() -> Result<store::PastState> {
        auto tree = is_own || notice.version != Version() ? tree_at(context_, start)
                                                          : fail(Errno::NotFound);
        if (tree || is_own || tree.error().code != Errno::NotFound) return tree;
        return fail(Errno::NotFound,
                    "this node's history lacks the start of the trial; roll it back on another "
                    "node, or end it with cfsgate confirm and restore the files");
    };
    store::HistoryPoint position;
    // It is retried, so that a confirmation never waits behind another process's lock.
    const ChangeOrder order{.command = "rollback",
                            .source = restore_source(context_,
                                                     {.tree = load,
                                                      .paths = notice.record.paths,
                                                      .options = {.credentials = true,
                                                                  .may_revive_logins = true,
                                                                  .restores_times = true,
                                                                  .is_unattended = true}},
                                                     position),
                            .force = true,
                            .lock_wait = {}};
    const store::Plan plan = CFSGATE_TRY(execute(context_, order, stop_.get_token())).plan;
    notice.state = NoticeState::RolledBack;
    notice.record.deadline = seconds_since_1970();
    for (const store::LeftPath& left : plan.left)
        notice.notes.push_back("skipped: " + left.path + " (" + left.why + ")");
    for (const store::PlanRefusal& refusal : plan.refusals)
        notice.notes.push_back("done despite a warning: " + refusal.text);
    notice.notes.insert(notice.notes.end(), plan.effects.begin(), plan.effects.end());
    for (const store::Step& step : plan.steps) {
        const auto* const removal = std::get_if<Delete>(&step.operation);
        if (removal != nullptr && step.expected != store::kDirectoryFingerprint)
            notice.notes.push_back("deleted: " + removal->path + " (cfsgate history -p shows it)");
    }
    log_->warn("trial rolled back: {}", joined(notice.record.paths));
    for (const std::string& note : notice.notes) log_->warn("trial rollback: {}", note);
    if (notice.notes.size() > kRollbackNotesMax) {
        notice.notes.resize(kRollbackNotesMax);
        notice.notes.push_back("the log of " + context_.node + " has more");
    }
    return {};
}

Status Trial::follow_notice() {
    const auto notices = CFSGATE_TRY(read_trial_notices(context_.store));
    const auto found = notices.find(context_.node);
    const TrialNotice* const notice = found == notices.end() ? nullptr : &found->second;
    TreeWriter writer(context_, "cfsgate try", stop_.get_token());
    if (const auto own = pending()) {
        if (own->record.paths.empty()) return {};
        if (notice == nullptr || notice->record.snapshot != own->record.snapshot) {
            CFSGATE_TRY(context_.require_current_tree());
            if (!CFSGATE_TRY(was_announced(context_, own->record)))
                return write_trial_notice(context_.store, writer, context_.node,
                                          {{own->record, {}}});
            // A rollback would impose a state that has lost on the changes of the one that has won.
            log_->warn("trial cancelled, because it is not part of the cluster's state: {}",
                       joined(own->record.paths));
        } else if (notice->state == NoticeState::Pending) {
            return {};
        } else {
            log_->info("trial ended on another node: {}", joined(own->record.paths));
        }
        CFSGATE_TRY(forget(own->record));
    }
    if (notice == nullptr || (notice->state == NoticeState::RolledBack && is_shown(*notice)))
        return {};
    CFSGATE_TRY(context_.require_current_tree());
    return write_trial_notice(context_.store, writer, context_.node, {});
}

Worker::Pause Trial::tick() {
    const MutexLock change(change_mutex_);
    Status done = follow_notice();
    const auto own = pending();
    if (!own || own->record.paths.empty()) return done ? kIdleTrialTick : kTrialTick;
    const auto left = own->due - std::chrono::steady_clock::now();
    if (left > Worker::Pause()) return std::min<Worker::Pause>(left, kTrialTick);
    const auto decided = decide(Ending::RollBack, context_.node);
    if (decided) return kIdleTrialTick;
    if (decided.error().detail != own->failure)
        log_->warn("cannot roll back the trial yet: {}; retrying", decided.error().detail);
    const MutexLock lock(mutex_);
    if (pending_) pending_->failure = decided.error().detail;
    return kTrialTick;
}

std::optional<responses::Trial> Trial::status() const {
    const auto found = pending();
    if (!found) return {};
    const auto left =
        std::chrono::ceil<std::chrono::seconds>(found->due - std::chrono::steady_clock::now());
    responses::Trial trial = describe_trial(context_.node, {found->record, {}});
    trial.seconds_left = static_cast<std::uint64_t>(std::max<std::int64_t>(left.count(), 0));
    if (!found->failure.empty()) trial.failure = found->failure;
    return trial;
}

Result<std::vector<responses::Trial>> Trial::others() const {
    std::vector<responses::Trial> trials;
    for (const auto& [node, notice] : CFSGATE_TRY(read_trial_notices(context_.store))) {
        if (is_shown(notice) && (node != context_.node || notice.state != NoticeState::Pending))
            trials.push_back(describe_trial(node, notice));
    }
    return trials;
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
