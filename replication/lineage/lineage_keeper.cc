// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/lineage_keeper.h"

#include <algorithm>
#include <utility>

#include "replication/core/epoch_protocol.h"
#include "replication/lineage/checked_file.h"
#include "replication/lineage/fork_file.h"
#include "replication/lineage/fork_finder.h"
#include "store/base/files.h"
#include "store/files/authoritative_marker.h"
#include "store/files/state_file.h"

namespace cfsgate::replication {
namespace {

/// A merge has no effect if another change comes first.
constexpr unsigned kMergeAttemptsMax = 3;

void establish(Lineage& lineage, const EpochStart& start) {
    const std::set<NodeId> nodes = start.nodes();
    std::erase_if(lineage.abandoned, [&](NodeId node) { return nodes.contains(node); });
    if (lineage.number != 0 && !is_majority_of(lineage.voters, nodes)) {
        if (lineage.abandoned.empty()) lineage.abandoned_at = lineage.number;
        for (const auto& voter : lineage.voters) {
            if (!start.electorate.voters.contains(voter.first))
                lineage.abandoned.insert(voter.first);
        }
    }
    lineage.number = start.number;
    lineage.confirmed = lineage.epochs.back().start;
    lineage.has_had_quorum = false;
    lineage.home = start.electorate.home;
    lineage.voters = start.electorate.voters;
    lineage.epochs.back().is_established = true;
}

}  // namespace

LineageKeeper::LineageKeeper(store::Store& store, LineageOptions options, Logger log)
    : store_(store), options_(std::move(options)), log_(std::move(log)) {}

Status LineageKeeper::load() {
    if (store_id_) return {};
    const std::string& directory = options_.directory;
    const std::uint64_t store_id = CFSGATE_TRY(store::read_state_file(directory)).ids.store;
    auto record = load_lineage(directory, store_);
    if (!record && record.error().code != Errno::NotFound) {
        log_->warn("this node's state has no rank: {}", record.error().detail);
        // Later changes could make the file look valid again.
        CFSGATE_TRY(remove_durably(directory, kLineageFileName));
    }
    record_ = std::move(record).value_or(LineageRecord());
    store_id_ = store_id;
    if (!exists(directory + "/" + store::kAuthoritativeMarker)) return {};
    record_.lineage.authority = options_.clock();
    CFSGATE_TRY(save());
    return is_recorded_ ? remove_durably(directory, store::kAuthoritativeMarker) : Status();
}

/// The journal comes first, so that the file never describes changes that a power failure removes.
Status LineageKeeper::save(bool is_closed, const std::optional<LineageRecord>& after_takeover) {
    CFSGATE_TRY(store_.check_files());
    {
        const auto view = CFSGATE_TRY(store_.read());
        record_.sequence = view->journal();
        record_.version = view->head().version;
    }
    CFSGATE_TRY(store_.sync(record_.sequence));
    const Status written = write_lineage_file(
        options_.directory, {store_id_.value(), is_closed, record_, after_takeover});
    is_recorded_ = written.has_value();
    // At a stop, the previous file stays valid, as it does after a crash.
    if (written || is_closed) return written;
    if (!std::exchange(failed_at_, options_.clock())) {
        log_->warn("cannot record the epoch, so this node does not count toward a majority: {}",
                   written.error().detail);
    }
    return remove_durably(options_.directory, kLineageFileName);
}

Status LineageKeeper::describe(StateRead& state) {
    CFSGATE_TRY(store_.check_files());
    CFSGATE_TRY(load());
    Claim& claim = state.claim.emplace();
    claim.promised = record_.promised;
    claim.is_durable = options_.is_durable;
    claim.wants_reports = options_.wants_reports;
    state.steps_back = has_given_up_;
    if (state.steps_back) return {};
    claim.lineage = record_.lineage;
    claim.cluster_id = CFSGATE_TRY(protected_cluster_id(*CFSGATE_TRY(store_.read())));
    return {};
}

LineageRecord LineageKeeper::with_epoch(const BeginEpoch& begin, Version version) const {
    const EpochStart& start = begin.start;
    LineageRecord record = record_;
    if (start.inherited) record.lineage = *start.inherited;
    if (start.is_majority) record.promised = std::max(record.promised, start.number);
    append_epoch(record.lineage, {.id = start.id,
                                  .start = version,
                                  .time = options_.clock(),
                                  .basis = begin.basis,
                                  .is_mixed = start.is_mixed,
                                  .follows_outage = start.follows_outage});
    return record;
}

std::vector<EpochEvent> LineageKeeper::announce(std::optional<Version> kept) const {
    std::vector<EpochEvent> events{EpochBegun{epoch_->id, record_.sequence, kept, is_recorded_}};
    if (epoch_->is_majority && is_recorded_)
        events.emplace_back(Flushed{epoch_->id, record_.version, {}});
    return events;
}

Result<std::vector<EpochEvent>> LineageKeeper::begin(const BeginEpoch& begin) {
    CFSGATE_TRY(load());
    CFSGATE_TRY(forget_fork_without_takeover());
    BeginEpoch own = begin;
    // Its claim was empty, and nobody had another state to offer.
    if (has_given_up_) own.start.inherited.reset();
    record_ = with_epoch(own, CFSGATE_TRY(store_.read())->head().version);
    epoch_ = begin.start;
    CFSGATE_TRY(save());
    return announce({});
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

Result<std::vector<EpochEvent>> LineageKeeper::seal(const Seal& seal) {
    std::vector<EpochEvent> events;
    if (!epoch_ || epoch_->id != seal.id) return events;
    last_seal_ = seal;
    if (!is_recorded_) return events;
    Lineage& lineage = record_.lineage;
    if (!lineage.epochs.back().is_established) establish(lineage, *epoch_);
    const Version version = CFSGATE_TRY(store_.read())->head().version;
    lineage.confirmed = std::max(lineage.confirmed, std::min(seal.version, version));
    CFSGATE_TRY(save());
    if (is_recorded_) events.emplace_back(Flushed{seal.id, record_.version, lineage.confirmed});
    return events;
}

Result<std::vector<EpochEvent>> LineageKeeper::retry_record() {
    if (!epoch_ || is_recorded_ || failed_at_ == options_.clock()) return std::vector<EpochEvent>();
    CFSGATE_TRY(save());
    if (!is_recorded_) return std::vector<EpochEvent>();
    failed_at_.reset();
    log_->info("recorded the epoch; this node counts toward a majority again");
    std::vector<EpochEvent> events = announce({});
    if (!last_seal_) return events;
    for (EpochEvent& event : CFSGATE_TRY(seal(*last_seal_))) events.push_back(std::move(event));
    return events;
}

Status LineageKeeper::save_pending_fork() {
    if (!pending_fork_) return {};
    const Status saved = store_.past().create_snapshot(pending_fork_->snapshot());
    if (!saved && saved.error().code != Errno::Exists) return saved;
    may_have_idle_fork_ = true;
    CFSGATE_TRY(write_fork(options_.directory, *pending_fork_));
    pending_fork_.reset();
    return {};
}

MergeWanted LineageKeeper::encode_merge(std::uint64_t id,
                                        const std::vector<Operation>& operations) const {
    MergeWanted wanted{id, {}};
    for (const Operation& operation : operations) {
        EncodedOperation encoded = encode_operation(operation);
        wanted.changes.push_back({encoded.subtype, options_.clock(), 0, std::move(encoded.body)});
    }
    return wanted;
}

Result<std::optional<EpochEvent>> LineageKeeper::before_takeover(const Commit& commit) {
    using Refusal = std::optional<EpochEvent>;
    CFSGATE_TRY(load());
    epoch_.reset();
    const BeginEpoch& begin = commit.begin.value();
    ForkFinding finding = CFSGATE_TRY(find_fork(store_, options_.directory, record_.lineage, commit,
                                                CFSGATE_TRY(paths_of_fork_without_takeover())));
    // Among ranked members, the state sync has already excluded foreign states.
    if (finding.is_foreign && begin.start.is_mixed && !has_given_up_)
        return Refusal(CommitRefused());
    if (!finding.merge.empty() && merge_attempts_ < kMergeAttemptsMax) {
        if (begin.basis != Basis::None) ++merge_attempts_;
        log_->warn("merging changes to {} paths that this node made while the others were down",
                   finding.paths.size());
        return Refusal(encode_merge(begin.start.id, finding.merge));
    }
    if (!finding.paths.empty()) {
        const Fork fork{fork_id_of(CFSGATE_TRY(store_.encoded_index())), options_.clock(),
                        commit.leader.node, std::move(finding.paths)};
        pending_fork_ = fork;
        CFSGATE_TRY(save_pending_fork());
        log_->error(
            "split-brain: the state of node {} lacks this node's changes to {} paths; run cfsgate "
            "merge",
            fork.winner.value(), fork.paths.size());
    } else {
        CFSGATE_TRY(forget_fork_without_takeover());
    }
    BeginEpoch adopted = begin;
    if (!adopted.start.inherited) adopted.start.inherited.emplace();
    const Version version = CFSGATE_TRY(decode_index(commit.leader_index)).head.version;
    takeover_ = {begin.start, with_epoch(adopted, version), finding.kept};
    takeover_->record.sequence = Sequence(store_.journal_status().appended.value() + 1);
    takeover_->record.version = version;
    CFSGATE_TRY(save(false, takeover_->record));
    return Refusal();
}

Result<std::vector<EpochEvent>> LineageKeeper::after_takeover() {
    Takeover takeover = std::exchange(takeover_, {}).value();
    record_ = std::move(takeover.record);
    epoch_ = std::move(takeover.start);
    has_given_up_ = false;
    may_have_idle_fork_ = false;
    merge_attempts_ = 0;
    // A takeover that changes nothing writes no record.
    const bool is_as_recorded = store_.journal_status().appended == record_.sequence;
    CFSGATE_TRY(is_as_recorded ? store_.sync(record_.sequence) : save());
    return announce(takeover.kept);
}

Status LineageKeeper::before_changes(Basis basis) {
    return epoch_ && raise_basis(record_.lineage, basis) ? save() : Status();
}

void LineageKeeper::note_change(Version version, NodeId writer) {
    if (!epoch_ || version <= record_.version) return;
    record_.version = version;
    note_writer(record_.lineage, version, writer);
}

std::optional<Flushed> LineageKeeper::report_of(Version version) const {
    if (!epoch_ || !epoch_->guarantees_majority() || !epoch_->wants_reports || !is_recorded_)
        return {};
    return Flushed{epoch_->id, version, {}};
}

Status LineageKeeper::begin_local_epoch() {
    CFSGATE_TRY(load());
    CFSGATE_TRY(forget_fork_without_takeover());
    const std::uint32_t now = options_.clock();
    const auto view = CFSGATE_TRY(store_.read());
    const std::string identity = std::to_string(*store_id_) + " " + std::to_string(now) + " " +
                                 std::to_string(view->journal().value());
    append_epoch(record_.lineage, {.id = hash_to_id(identity),
                                   .start = view->head().version,
                                   .time = now,
                                   .basis = Basis::Local});
    return save();
}

Status LineageKeeper::close() { return is_recorded_ ? save(true) : Status(); }

void note_local_changes(store::Store& store, const std::string& directory, const Logger& log) {
    const Status begun = LineageKeeper(store, {.directory = directory}, log).begin_local_epoch();
    if (!begun) log->warn("cannot record the start of local mode: {}", begun.error().detail);
}

}  // namespace cfsgate::replication
