// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/lineage_keeper.h"

#include <algorithm>
#include <utility>

#include "replication/core/epoch_protocol.h"
#include "replication/lineage/ancestor.h"
#include "replication/lineage/checked_file.h"
#include "replication/lineage/fork_file.h"
#include "replication/lineage/fork_finder.h"
#include "store/base/contain.h"
#include "store/base/files.h"
#include "store/files/authoritative_marker.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/model/digest.h"
#include "store/tree/scan.h"

namespace cfsgate::replication {

LineageKeeper::LineageKeeper(store::Store& store, LineageOptions options, Logger log)
    : store_(store), options_(std::move(options)), log_(std::move(log)) {}

std::uint64_t LineageKeeper::new_id() const {
    ByteWriter identity;
    identity.put(store_id_.value());
    identity.put(options_.clock());
    identity.put(store_.journal_status().appended.value());
    identity.put(record_.lineage.epochs.empty() ? 0 : record_.lineage.epochs.back().id);
    return hash_to_id(identity.bytes());
}

Status LineageKeeper::load() {
    if (store_id_) return {};
    const std::string& directory = options_.directory;
    const std::uint64_t store_id = CFSGATE_TRY(store::read_state_file(directory)).ids.store;
    auto record = load_lineage(directory, store_);
    if (!record) {
        const Errno code = record.error().code;
        if (code != Errno::NotFound && code != Errno::Corrupt)
            return tl::unexpected(record.error());
        if (code == Errno::Corrupt)
            log_->warn("this node's state has no rank: {}", record.error().detail);
        // Later changes could make the files look valid again.
        CFSGATE_TRY(remove_file(directory, kAncestorFileName));
        CFSGATE_TRY(remove_file(directory, kLineageFileName));
    }
    const auto view = CFSGATE_TRY(store_.read());
    store_id_ = store_id;
    record_ = std::move(record).value_or(LineageRecord());
    if (record_.lineage.epochs.empty()) {
        const std::uint64_t authority = record_.lineage.authority;
        record_.lineage = is_empty_state(*view)
                              ? Lineage{.is_emptied = true}
                              : lineage_of_unknown_state(new_id(), view->head().version);
        record_.lineage.authority = authority;
    }
    if (!exists(directory + "/" + store::kAuthoritativeMarker)) return {};
    record_.lineage.authority = options_.clock();
    const LineageWrite due = CFSGATE_TRY(prepare(LineageWrite::Wait::Fully));
    if (!CFSGATE_TRY(write(due))) return {};
    return remove_file(directory, store::kAuthoritativeMarker);
}

Result<LineageWrite> LineageKeeper::prepare(LineageWrite::Wait wait) {
    const auto view = CFSGATE_TRY(store_.read());
    record_.sequence = view->journal();
    record_.version = view->head().version;
    saved_at_ = options_.clock();
    LineageWrite due{{store_id_.value(), false, record_, {}}, ++writes_prepared_, wait};
    if (epoch_ && epoch_->is_majority()) {
        const bool is_sealed = record_.lineage.epochs.back().is_established;
        due.report = {epoch_->id, record_.version,
                      is_sealed ? record_.rank.value().sealed : Version()};
    }
    return due;
}

/// The journal comes first, so that the file never describes changes that a power failure removes.
Result<bool> LineageKeeper::write(const LineageWrite& due) {
    CFSGATE_TRY(store_.check_files());
    CFSGATE_TRY(store_.flush(due.file.record.sequence));
    const MutexLock lock(file_mutex_);
    if (due.number <= last_write_) return !has_failed_;  // that write includes this one
    last_result_ = contain("writing the lineage",
                           [&] { return write_lineage_file(options_.directory, due.file); });
    const bool had_failed = has_failed_.exchange(!last_result_);
    last_write_ = due.number;
    if (!last_result_ && !had_failed) {
        log_->warn("cannot record the epoch, so this node does not count toward a majority: {}",
                   last_result_.error().detail);
    } else if (last_result_ && had_failed) {
        log_->info("recorded the epoch; this node counts toward a majority again");
    }
    return !has_failed_;
}

Status LineageKeeper::save(bool is_closed, const std::optional<LineageRecord>& after_takeover) {
    LineageWrite due = CFSGATE_TRY(prepare(LineageWrite::Wait::Fully));
    due.file.is_closed = is_closed;
    due.file.after_takeover = after_takeover;
    CFSGATE_TRY(write(due));
    const MutexLock lock(file_mutex_);
    return last_result_;
}

/// Other nodes have its changes too, so the file is not the only evidence of a fork.
bool LineageKeeper::is_routine_epoch() const {
    return epoch_ && (epoch_->is_majority() || epoch_->is_mixed) &&
           record_.lineage.epochs.back().basis != Basis::Forced;
}

/// Such a store has another cluster ID only because it ran standalone, and pmxcfs would replace it too.
Result<bool> LineageKeeper::is_new_installation(Version cluster_version) const {
    const auto view = CFSGATE_TRY(store_.read());
    const Lineage& lineage = record_.lineage;
    if (view->head().version >= cluster_version || lineage.home != 0 || lineage.authority != 0)
        return false;
    return CFSGATE_TRY(store::find_guests(*view)).empty();
}

/// The name identifies the state, so an existing snapshot is from an earlier attempt.
Status LineageKeeper::keep_snapshot(const std::string& name) {
    const Status saved = store_.past().create_snapshot(name);
    return !saved && saved.error().code == Errno::Exists ? Status() : saved;
}

Status LineageKeeper::describe(StateRead& state, Version cluster_version) {
    CFSGATE_TRY(store_.check_files());
    CFSGATE_TRY(load());
    const auto view = CFSGATE_TRY(store_.read());
    std::uint64_t& digest = record_.lineage.digest;
    if (digest == 0) digest = CFSGATE_TRY(configuration_digest(*view));
    Claim& claim = state.claim.emplace();
    claim.is_durable = options_.is_durable;
    claim.wants_reports = options_.wants_reports;
    joins_as_new_ = !has_given_up_ && CFSGATE_TRY(is_new_installation(cluster_version));
    state.steps_back = gives_up_state();
    if (state.steps_back) return {};
    static_cast<Standing&>(claim) = record_;
    claim.cluster_id = CFSGATE_TRY(protected_cluster_id(*view));
    return {};
}

LineageRecord LineageKeeper::with_epoch(const BeginEpoch& begin, Version version) const {
    const EpochStart& start = begin.start;
    LineageRecord record = record_;
    if (start.inherited) {
        record.lineage = *start.inherited;
        record.rank = start.rank;
    }
    // pmxcfs goes on without recording anything, so a rank would not tell who is ahead.
    if (start.is_mixed && !start.is_legacy) record.rank.reset();
    if (record.rank) {
        Version& change = record.rank->protected_change;
        change = std::min(change, record.lineage.last_change());
    }
    if (start.next) record.promise = {start.next->founding, start.next->number};
    append_epoch(record.lineage, {.id = start.id,
                                  .start = version,
                                  .time = options_.clock(),
                                  .basis = begin.basis,
                                  .is_mixed = start.is_mixed});
    return record;
}

EpochBegun LineageKeeper::begun() const {
    const EpochStart& start = epoch_.value();
    return {start.id, record_.sequence, kept_,
            start.is_renewal ? std::nullopt : std::optional(start.activity)};
}

DueWrite LineageKeeper::begin(const BeginEpoch& begin) {
    CFSGATE_TRY(load());
    CFSGATE_TRY(forget_fork_without_takeover());
    // The others may have applied a last change of this node that it has missed itself. After a
    // crash, its heartbeats in the new epoch would pass for that change.
    const auto wait = epoch_ ? LineageWrite::Wait::Briefly : LineageWrite::Wait::Fully;
    const bool was_routine = is_routine_epoch();
    BeginEpoch own = begin;
    // Its claim was empty, and nobody had another state to offer.
    if (gives_up_state()) own.start.inherited.reset();
    record_ = with_epoch(own, CFSGATE_TRY(store_.read())->head().version);
    epoch_ = begin.start;
    needs_ancestor_ = !epoch_->is_majority() && !epoch_->is_mixed;
    kept_.reset();
    first_write_of_epoch_ = writes_prepared_ + 1;
    if (!was_routine || !is_routine_epoch()) write_before_saves_ = first_write_of_epoch_;
    return prepare(wait);
}

/// A fork is written before its takeover, which can fail.
Status LineageKeeper::forget_fork_without_takeover() {
    if (!std::exchange(may_have_idle_fork_, false) ||
        CFSGATE_TRY(list_forks(options_.directory)).empty()) {
        return {};
    }
    return remove_fork(options_.directory, fork_id_of(CFSGATE_TRY(store_.encoded_index())));
}

Result<ChangedPaths> LineageKeeper::paths_of_fork_without_takeover() const {
    auto forks = CFSGATE_TRY(list_forks(options_.directory));
    if (!may_have_idle_fork_ || forks.empty()) return ChangedPaths();
    const std::string id = fork_id_of(CFSGATE_TRY(store_.encoded_index()));
    const auto fork = std::ranges::find(forks, id, &Fork::id);
    return fork == forks.end() ? ChangedPaths() : std::move(fork->paths);
}

DueWrite LineageKeeper::seal(const Seal& seal) {
    if (!epoch_ || epoch_->id != seal.id) return std::nullopt;
    Lineage& lineage = record_.lineage;
    if (!std::exchange(lineage.epochs.back().is_established, true)) {
        record_.rank = epoch_->next;
        record_.rank.value().sealed = lineage.epochs.back().start;
        record_.rank.value().protected_change = lineage.last_change();
        lineage.home = epoch_->electorate.home;
        lineage.is_emptied = false;
        CFSGATE_TRY(remove_file(options_.directory, kAncestorFileName, Flush::No));
    }
    Version& sealed = record_.rank.value().sealed;
    sealed = std::max(sealed, std::min(seal.version, CFSGATE_TRY(store_.read())->head().version));
    return prepare(LineageWrite::Wait::None);
}

DueWrite LineageKeeper::record_if_due() {
    if (!epoch_) return std::nullopt;
    const std::uint64_t later = store_.journal_status().appended.value() - record_.sequence.value();
    const bool is_due = has_failed_ || later >= kRecordsAfterLineageMax / 2;
    if (!is_due || saved_at_ == options_.clock()) return std::nullopt;
    return prepare(LineageWrite::Wait::Briefly);
}

Status LineageKeeper::end_epoch() {
    epoch_.reset();
    if (!pending_fork_) return {};
    CFSGATE_TRY(keep_snapshot(pending_fork_->snapshot()));
    may_have_idle_fork_ = true;
    CFSGATE_TRY(write_fork(options_.directory, *pending_fork_));
    pending_fork_.reset();
    return {};
}

Status LineageKeeper::post_adopted_edits(const Epoch& edits, const std::string& id) {
    const std::string name = "before-edits-" + id;
    CFSGATE_TRY(keep_snapshot(name));
    const std::string author = options_.name_of ? options_.name_of(edits.author)
                                                : "node " + std::to_string(edits.author.value());
    const store::Notice notice{
        name, "edits-adopted", options_.clock(), "@" + name,
        "Changes that " + author +
            " made in local mode have replaced this node's previous configuration"};
    log_->warn("{}; the snapshot {} undoes them", notice.message, name);
    return store::post_notice(options_.directory, notice);
}

Result<bool> LineageKeeper::before_takeover(Commit& commit) {
    CFSGATE_TRY(load());
    epoch_.reset();
    BeginEpoch begin = commit.begin.value();
    ForkFinding finding = CFSGATE_TRY(find_fork(store_, options_.directory, record_.lineage, commit,
                                                CFSGATE_TRY(paths_of_fork_without_takeover())));
    const Version version = CFSGATE_TRY(decode_index(commit.leader_index)).head.version;
    // If all members have sent claims, the state sync has already excluded foreign states.
    if (finding.is_foreign && begin.start.is_mixed && !begin.start.is_legacy && !gives_up_state()) {
        joins_as_new_ = CFSGATE_TRY(is_new_installation(version));
        if (!joins_as_new_) return false;
    }
    const std::string id = fork_id_of(CFSGATE_TRY(store_.encoded_index()));
    if (joins_as_new_) {
        // A fork would invite the administrator to merge the installer's keys into the cluster.
        finding.paths.clear();
        CFSGATE_TRY(keep_snapshot("before-join-" + id));
        log_->warn(
            "joining as a new installation: this node has another cluster ID and no guests; its "
            "previous state is in the snapshot before-join-{}",
            id);
    }
    if (finding.adopted_edits) CFSGATE_TRY(post_adopted_edits(*finding.adopted_edits, id));
    if (!begin.start.is_mixed &&
        !has_own_saves(record_.lineage, begin.start.inherited.value_or(Lineage())))
        commit.common = finding.kept;
    // Older daemons keep no lineage. If one is a member, or has left this node's state, only a fork
    // shows that the winning state lacks a change.
    const Version own_version = CFSGATE_TRY(store_.read())->head().version;
    const bool lacks_lineage = begin.start.is_mixed || (finding.kept == Version() &&
                                                        record_.lineage.unrecorded >= own_version);
    const bool has_all = commit.own_index == commit.leader_index ||
                         (lacks_lineage && finding.paths.empty()) || finding.kept >= own_version;
    if (!has_all) commit.kept = finding.kept;
    if (begin.start.inherited)
        commit.split_since = split_brain_since(record_.lineage, *begin.start.inherited);
    if (!finding.paths.empty()) {
        const Fork fork{id, options_.clock(), commit.leader.node, std::move(finding.paths)};
        pending_fork_ = fork;
        CFSGATE_TRY(end_epoch());
        log_->error(
            "split-brain: the state of node {} lacks this node's changes to {} paths; run cfsgate "
            "merge",
            fork.winner.value(), fork.paths.size());
    } else {
        CFSGATE_TRY(forget_fork_without_takeover());
    }
    if (!begin.start.inherited)
        begin.start.inherited = lineage_of_unknown_state(hash_to_id(commit.leader_index), version);
    takeover_ = {begin.start, with_epoch(begin, version), finding.kept};
    if (gives_up_state() && !begin.start.next) takeover_->record.promise = {};
    takeover_->record.sequence = Sequence(store_.journal_status().appended.value() + 1);
    takeover_->record.version = version;
    CFSGATE_TRY(save(false, takeover_->record));
    CFSGATE_TRY(remove_file(options_.directory, kAncestorFileName));
    return true;
}

DueWrite LineageKeeper::after_takeover() {
    Takeover takeover = std::exchange(takeover_, {}).value();
    record_ = std::move(takeover.record);
    epoch_ = std::move(takeover.start);
    needs_ancestor_ = !epoch_->is_majority() && !epoch_->is_mixed;
    has_given_up_ = joins_as_new_ = false;
    may_have_idle_fork_ = false;
    kept_ = takeover.kept;
    first_write_of_epoch_ = writes_prepared_;
    // A takeover that changes nothing writes no record.
    const bool is_as_recorded = store_.journal_status().appended == record_.sequence;
    LineageWrite due = CFSGATE_TRY(prepare(LineageWrite::Wait::Fully));
    if (is_as_recorded) due.number = first_write_of_epoch_;  // only the journal is due
    return due;
}

void LineageKeeper::keep_ancestor_if_possible(Flush flush) {
    const auto view = store_.read();
    const Version start = record_.lineage.epochs.back().start;
    const Status kept = view ? keep_ancestor(options_.directory, **view, start, flush)
                             : tl::unexpected(view.error());
    if (!kept) log_->warn("cannot keep the ancestor of a possible fork: {}", kept.error().detail);
}

DueWrite LineageKeeper::before_changes(Basis basis, bool has_save) {
    if (!epoch_) return std::nullopt;
    if (has_save && std::exchange(needs_ancestor_, false)) {
        CFSGATE_TRY(store_.check_files());
        // HA locks wait behind this save. Until the file is on disk, history has the ancestor.
        keep_ancestor_if_possible(Flush::No);
    }
    // It never rises, because a node learns of a larger ring's quorum before its epoch has ended. It
    // falls if votes leave without a state sync, as those of a node whose daemon has already stopped.
    Epoch& epoch = record_.lineage.epochs.back();
    const bool is_lowered = has_save && basis != Basis::None && basis < epoch.basis;
    const bool has_new_basis = is_lowered || (epoch.basis == Basis::None && basis != Basis::None);
    if (has_new_basis) epoch.basis = basis;
    if (is_lowered || (has_new_basis && !is_routine_epoch()))
        write_before_saves_ = writes_prepared_ + 1;
    if (has_save && last_write_ < write_before_saves_) return prepare(LineageWrite::Wait::Fully);
    if (has_new_basis) return prepare(LineageWrite::Wait::Briefly);
    return std::nullopt;
}

void LineageKeeper::note_change(Version version, NodeId writer, ChangeClass change) {
    if (!epoch_ || version <= record_.version) return;
    record_.version = version;
    record_.note_change(version, writer, change >= ChangeClass::Configuration);
    if (change == ChangeClass::GuestMove) record_.lineage.epochs.back().has_moved_guest = true;
}

std::optional<Flushed> LineageKeeper::report_of(Version version) const {
    const bool is_recorded = last_write_ >= first_write_of_epoch_ && !has_failed_;
    if (!epoch_ || !epoch_->guarantees_majority() || !epoch_->wants_reports || !is_recorded)
        return {};
    return Flushed{epoch_->id, version, {}};
}

Status LineageKeeper::begin_local_epoch() {
    CFSGATE_TRY(load());
    CFSGATE_TRY(forget_fork_without_takeover());
    CFSGATE_TRY(store_.check_files());
    const auto start = CFSGATE_TRY(store_.read())->head().version;
    append_epoch(record_.lineage,
                 {.id = new_id(), .start = start, .time = options_.clock(), .basis = Basis::Local});
    keep_ancestor_if_possible(Flush::Yes);
    return save();
}

Status LineageKeeper::close() { return last_write_ > 0 && !has_failed_ ? save(true) : Status(); }

void note_local_changes(store::Store& store, const std::string& directory, const Logger& log) {
    const Status begun = LineageKeeper(store, {.directory = directory}, log).begin_local_epoch();
    if (!begun) log->warn("cannot record the start of local mode: {}", begun.error().detail);
}

}  // namespace cfsgate::replication
