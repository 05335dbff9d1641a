// SPDX-License-Identifier: Apache-2.0
#include "store/store.h"

#include <chrono>
#include <future>
#include <mutex>
#include <thread>

#include "store/base/about_to_wait.h"
#include "store/base/contain.h"
#include "store/change/record.h"
#include "store/change/take_over.h"
#include "store/files/file_sum.h"
#include "store/files/segment.h"
#include "store/files/space_probe.h"
#include "store/live/create.h"
#include "store/live/small_disk.h"
#include "store/live/start.h"
#include "store/live/store_impl.h"
#include "store/lmdb/scrub.h"
#include "store/model/cluster_id.h"
#include "store/model/digest.h"
#include "store/model/origin.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/tree/file_text.h"

namespace cfsgate::store {
namespace {

/// A takeover beyond this is refused: its record is made in memory.
constexpr std::size_t kTakeoverRecordBytesMax = 1 << 30;
/// For so long a purge waits for those who read the tree.
constexpr std::chrono::minutes kReadersPatience{1};
constexpr std::chrono::milliseconds kBetweenTries{10};

RemovalGuard::Published removals_of_takeover(const TreeReader& before, const TreeReader& after,
                                             const TakeoverReport& report) {
    RemovalGuard::Published published;
    published.before = before.journal();
    published.version_before = before.head().version;
    published.entries_before = before.usage().entries - 1;
    published.entries_after = after.usage().entries - 1;
    for (const auto& lost : report.lost) {
        if (lost.what == "removed") published.removals.push_back({kRootInode, lost.path, true});
    }
    return published;
}

/// The entries overrule the caller: a replica can differ although it has had the same changes.
bool is_only_behind(const Takeover& takeover, const TreeReader& before, const TakeoverPlan& plan,
                    const TakeoverReport& report) {
    if (takeover.common == Version()) return false;
    return takeover.common < before.head().version ||
           (!report.diverged && plan.head.version > takeover.common);
}

/// Opens tree.mdb anew, once nobody has been reading it for long. Until then others can change the tree.
Status renew_file(Checkpoints& checkpoints, lmdb::Environment& environment, Mutex& batch_mutex) {
    const auto deadline = std::chrono::steady_clock::now() + kReadersPatience;
    while (true) {
        {
            const MutexLock batch(batch_mutex);
            Status renewed = checkpoints.write();
            if (renewed) renewed = environment.renew();
            const bool is_read = !renewed && renewed.error().code == Errno::Busy;
            if (!is_read || std::chrono::steady_clock::now() > deadline) return renewed;
        }
        std::this_thread::sleep_for(kBetweenTries);
    }
}

StoreOptions with_boot_id(StoreOptions options) {
    if (!options.boot_id) options.boot_id = system_boot_id;
    return options;
}

}  // namespace

// --- Changing ---

class StoreImpl::BatchImpl final : public Batch {
public:
    BatchImpl(StoreImpl& store, std::unique_lock<Mutex> lock, bool tight,
              std::unique_ptr<TreeWriter> tree)
        : lock_(std::move(lock)), tight_(tight), store_(store), tree_(std::move(tree)) {
        published_.before = tree_->journal();
        published_.version_before = tree_->head().version;
        published_.entries_before = tree_->usage().entries - 1;
    }

    ~BatchImpl() override {
        if (tree_ == nullptr || !changed_) return;
        tree_.reset();
        store_.journal_->discard();
        forget();
    }

    Applied apply(const Operation& operation, const Stamp& stamp,
                  const Annotate& annotate) override {
        auto applied =
            contain("applying a change", [&] { return perform(operation, stamp, annotate); });
        if (applied) return std::move(*applied);
        changed_ = true;  // something may have been; all of the batch is undone
        Applied refused;
        refused.broken = true;
        refused.error = applied.error().code;
        return refused;
    }

    const ReadView& view() const override { return *tree_; }

    Result<Sequence> commit() override {
        const std::unique_lock<Mutex> lock = std::move(lock_);
        if (!changed_) {
            tree_.reset();
            return store_.journal_->appended();
        }
        published_.entries_after = tree_->usage().entries - 1;
        if (const auto published =
                store_.publish(std::move(tree_), last_, inodes_, has_configuration_);
            !published) {
            forget();
            return tl::unexpected(published.error());
        }
        store_.tree_.guests().publish();
        store_.tree_.counters().add(counters_);
        if (store_.past_.note_removals(std::move(published_))) store_.maintenance_.wake();
        return last_;
    }

private:
    Applied perform(const Operation& operation, const Stamp& stamp, const Annotate& annotate) {
        if (tight_ && !std::holds_alternative<Delete>(operation)) return refuse_for_space();
        const Version before = tree_->head().version;
        ApplyContext context{*tree_, store_.tree_.guests(), store_.tree_.leases(), counters_,
                             store_.removal_observer_};
        Applied applied = store::apply(context, operation, stamp);
        changed_ = changed_ || applied.broken || applied.version != before;
        if (applied.broken) store_.consider({applied.error, {}});
        for (const Change& change : applied.changes) inodes_.push_back(change.inode);
        if (applied.ok && applied.version != before) {
            has_configuration_ = has_configuration_ || changes_configuration(operation);
            const std::string note = annotate ? annotate(*tree_, applied) : std::string();
            remember_removal(operation, applied.inode, note);
            last_ = store_.journal_->add(
                encode_journal_record(applied.version, stamp, operation, note));
        } else if (applied.ok && annotate) {
            annotate(*tree_, applied);
        }
        return applied;
    }

    /// The data beside the tree follows the published tree again.
    void forget() {
        store_.tree_.guests().forget_prepared();
        const Status status =
            contain("rebuilding the guest list", [this] { return store_.tree_.learn_guests(); });
        if (!status) store_.fail_store(status.error().detail);
    }

    void remember_removal(const Operation& operation, InodeNumber inode, std::string_view note) {
        if (const auto* removal = std::get_if<Delete>(&operation)) {
            const Origin origin = decode_change_note(note).value_or(ChangeNote()).origin;
            const bool is_planned = origin.door == Door::Command &&
                                    origin.mark.extent == OperationMark::Extent::Operation;
            published_.removals.push_back({inode, removal->path, is_planned});
        }
    }

    Applied refuse_for_space() {
        Applied applied;
        applied.broken = true;
        applied.error = Errno::NoSpace;
        changed_ = true;
        store_.consider({applied.error, "the LMDB map is nearly full; delete files to free space"});
        return applied;
    }

    std::unique_lock<Mutex> lock_;
    bool tight_;
    StoreImpl& store_;
    std::unique_ptr<TreeWriter> tree_;
    Sequence last_;
    std::vector<InodeNumber> inodes_;
    RemovalGuard::Published published_;
    ChangeCounters counters_;  // of this batch alone
    bool changed_ = false;
    bool has_configuration_ = false;
};

namespace {

void write_due_snapshot(PastImpl& past, const Logger& log) {
    if (const Status written = past.write_due_snapshot(); !written)
        log->error("cannot write a snapshot: {}", written.error().detail);
}

}  // namespace

Result<std::unique_ptr<Store::Batch>> StoreImpl::begin() {
    CFSGATE_TRY(health_.check_writable());
    // A fast writer can fill a small disk while the maintenance thread waits for a processor.
    if (options_.is_disk_small && !NoFlushes::is_on() && past_.is_retention_behind()) {
        about_to_wait();
        write_due_snapshot(past_, log_);
    }
    std::unique_lock<Mutex> lock(batch_mutex_);
    // Service may have ended while this change waited.
    CFSGATE_TRY(health_.check_writable());
    CFSGATE_TRY(state_.own_files().check_files());
    CFSGATE_TRY(need_whole_tree());
    const bool tight = map_is_tight(options_.map_bytes, tree_.environment());
    auto tree = tree_.write_small();
    if (!tree) {
        consider(tree.error());
        return tl::unexpected(tree.error());
    }
    return std::unique_ptr<Batch>(new BatchImpl(*this, std::move(lock), tight, std::move(*tree)));
}

Status StoreImpl::publish(std::unique_ptr<TreeWriter> tree, Sequence last,
                          const std::vector<InodeNumber>& changed, bool has_configuration) {
    std::optional<Status> done;
    const bool whole = contain("storing changes", [&] {
        done = write_and_commit(std::move(tree), last, changed, has_configuration);
    });
    if (whole) return std::move(*done);
    // Journal and tree may be at odds. The way back to service begins with a snapshot of the tree.
    journal_->discard();
    fail_store("internal error while storing changes");
    return fail(Errno::InputOutput, "internal error while storing changes");
}

Status StoreImpl::write_and_commit(std::unique_ptr<TreeWriter> tree, Sequence last,
                                   const std::vector<InodeNumber>& changed,
                                   bool has_configuration) {
    tree->set_journal(last);
    const bool in_memory = tree->is_in_memory();
    if (const auto written = journal_->write(); !written) {
        tree.reset();
        journal_->discard();
        consider(written.error());
        return written;
    }
    tree_.digests().mark(last, changed);
    is_publishing_ = true;
    const auto committed = tree->commit();
    if (committed) ++publications_;
    is_publishing_ = false;
    if (!committed) {
        tree.reset();
        journal_->discard();
        // For readers: they need not wait until changes are possible again.
        if (const auto opened = tree_.environment().unstick(); !opened) {
            log_->error("{}", opened.error().detail);
        }
        consider(committed.error());
        if (const auto undone = journal_->undo_write(); !undone) {
            fail_store(undone.error().detail, undone.error().code);
        }
        return committed;
    }
    if (health_.end_trouble()) log_->info("store writes have resumed");
    checkpoints_.committed(last, in_memory, has_configuration);
    if (has_configuration) ++configuration_changes_;
    if (journal_->spare_wanted() || journal_->flush_wanted() || past_.needs_snapshot() ||
        tree_.digests().is_behind()) {
        maintenance_.wake();
    }
    return {};
}

Result<TakeoverReport> StoreImpl::take_over(const Takeover& takeover) {
    CFSGATE_TRY(health_.check_writable());
    const MutexLock batch(batch_mutex_);
    CFSGATE_TRY(state_.own_files().check_files());
    CFSGATE_TRY(need_whole_tree());
    auto report = contain("applying a state transfer", [&] { return perform(takeover); });
    if (!report) {
        if (report.error().code != Errno::BadMessage) consider(report.error());
        return report;
    }
    if (const auto learned = tree_.learn(); !learned) fail_store(learned.error().detail);
    return report;
}

Result<TakeoverReport> StoreImpl::perform(const Takeover& takeover) {
    const Index index = CFSGATE_TRY(decode_index(takeover.index));
    auto tree = CFSGATE_TRY(tree_.write());
    const auto before = CFSGATE_TRY(tree_.read());
    const TakeoverPlan plan =
        CFSGATE_TRY(plan_takeover(*before, takeover.removed, takeover.entries, &index));
    TakeoverRecord head;
    head.time = options_.clock();
    head.from = takeover.from;
    head.index = Sha256::of(takeover.index);
    // Meanwhile all of it is stored. Where no thread can be made, get() does it.
    auto made = std::async([&] { return std::pair(plan.digests(), record_takeover(plan, head)); });
    CFSGATE_TRY(apply_takeover(*tree, plan));
    auto [digests, record] = made.get();
    const std::vector<InodeNumber> inodes = plan.inodes();
    if (CFSGATE_TRY(tree_.digests().index_of(*tree, digests)) != index) {
        return fail(Errno::BadMessage, "the state received from " + takeover.from +
                                           " does not match " + "the index it announced");
    }
    TakeoverReport report = CFSGATE_TRY(report_takeover(*before, plan, takeover.common));
    report.sequence = journal_->appended();
    RemovalGuard::Published published = removals_of_takeover(*before, *tree, report);
    // On a join, the snapshot would have none of the cluster's guests, so restoring it undoes nothing.
    const std::string id_file(kClusterIdFile);
    const FileText cluster = CFSGATE_TRY(file_text(*tree, id_file));
    const bool is_join = cluster && cluster != CFSGATE_TRY(file_text(*before, id_file));
    if (is_join || takeover.is_requested) published.removals.clear();
    if (plan.head != before->head() || !inodes.empty()) {
        if (record.size() > kTakeoverRecordBytesMax) {
            return fail(Errno::NoSpace,
                        "journal record too large: " + std::to_string(record.size()) +
                            " bytes for the state transfer from " + takeover.from);
        }
        if (report.has_lost_configuration && !is_only_behind(takeover, *before, plan, report))
            report.snapshot = CFSGATE_TRY(past_.keep_tree(report.diverged));
        CFSGATE_TRY(observe_takeover(*before, plan, removal_observer_));
        if (takeover_observer_) {
            takeover_observer_({Sequence(journal_->appended().value() + 1), before->head().version,
                                plan.head.version, report.changes});
        }
        report.sequence = journal_->add(std::move(record));
        CFSGATE_TRY(publish(std::move(tree), report.sequence, inodes, true));
        if (past_.note_removals(std::move(published)) || report.snapshot) maintenance_.wake();
    }
    log_->info(
        "state transfer from {} complete: version {}, {} entries changed, {} of them overwritten "
        "or deleted",
        takeover.from, plan.head.version.value(), inodes.size(), report.lost_total);
    return report;
}

Status StoreImpl::sync(Sequence upto) { return needs_flush(upto) ? flush(upto) : Status(); }

Status StoreImpl::flush(Sequence upto) {
    if (journal_->synced() >= upto) return {};
    const auto synced = journal_->sync();
    if (!synced) {
        consider(synced.error());
        return tl::unexpected(synced.error());
    }
    return {};
}

bool StoreImpl::needs_flush(Sequence upto) const {
    return options_.durability == Durability::Durable && journal_->synced() < upto;
}

JournalStatus StoreImpl::journal_status() const {
    JournalStatus status;
    status.appended = journal_->appended();
    status.synced = journal_->synced();
    status.in_tree = checkpoints_.written();
    status.segments = journal_->segment_count();
    status.bytes = journal_->bytes_written();
    status.flushes = journal_->flushes();
    return status;
}

// --- Start and end ---

StoreImpl::StoreImpl(StoreOptions options, Logger log)
    : options_(with_boot_id(std::move(options))),
      log_(std::move(log)),
      state_(options_.directory, options_.boot_id),
      tree_(options_, log_),
      checkpoints_(tree_, state_.own_files(), options_.checkpoint_after),
      past_(options_, state_, tree_, log_, [this] { return need_whole_tree(); }) {}

StoreImpl::~StoreImpl() { stop_threads(); }

void StoreImpl::stop_threads() {
    past_.cancel_retention();
    checkpoints_.stop();
    maintenance_.stop();
    recovery_.stop();
}

Status StoreImpl::start() {
    CFSGATE_TRY(settle_for_start(options_.directory, log_));
    const bool fresh = !exists(options_.directory);
    if (fresh) CFSGATE_TRY(create_store(options_, {}));
    CFSGATE_TRY(state_.own_files().begin(options_.directory, [this](const std::string& why) {
        if (!health_.replace_failure(why)) return;
        log_->critical("store files replaced: {}", why);
        // The next start must not trust a tree.mdb that was overwritten in place.
        tree_.watch().end();
    }));
    start_ = std::make_unique<Start>(options_, state_, tree_, log_);
    Start& start = *start_;
    const Status looked = start.look();
    if (!looked && is_damage(looked.error())) {
        return fail(looked.error().code, looked.error().detail +
                                             "; no file was modified. Run cfsgate repair --dry-run "
                                             "to see what can be recovered");
    }
    CFSGATE_TRY(looked);
    const Status used = start.take_into_use();
    if (!used && (used.error().code != Errno::NoSpace || !start.can_serve_reads())) return used;
    CFSGATE_TRY(tree_.begin_watch(!start.tree_is_in_memory(), [this](const std::string& what) {
        log_->error("checking tree.mdb for corruption after an error: {}", what);
        maintenance_.wake();
    }));
    start_kind_ = fresh ? StartKind::Fresh : start.kind();
    log_->info("store opened: {}, {} journal records replayed", to_string(start_kind_),
               start.replayed());
    journal_ = start.take_journal();
    // The function repeats a checkpoint that has failed.
    checkpoints_.start(journal_->appended(), [this] {
        const MutexLock batch(batch_mutex_);
        const Status written = checkpoints_.write();
        if (!written) {
            consider(written.error());
        } else if (!failure() && health_.end_trouble()) {
            log_->info("store writes have resumed");
        }
        return written;
    });
    CFSGATE_TRY(past_.begin(*journal_, start.needs_snapshot()));
    is_started_ = used.has_value();
    if (used) {
        start_.reset();
    } else {
        consider(used.error());
        fail_store(used.error().detail, Errno::NoSpace);
    }
    maintenance_.start("maintenance", "maintaining the store", [this] { maintain(); });
    maintenance_.wake();
    return {};
}

Status StoreImpl::leave_clean() {
    if (!is_started_) return {};  // the next start finds the files as this one did
    if (const auto why = failure()) return fail(Errno::InputOutput, *why);
    CFSGATE_TRY(check_files());
    CFSGATE_TRY(journal_->sync());
    CFSGATE_TRY(checkpoints_.write());
    if (const auto synced = tree_.environment().sync(); !synced) {
        // Its pages may be lost, and nobody would see that.
        if (const auto noted = state_.distrust_tree(); !noted) {
            log_->error("{}", noted.error().detail);
        }
        return synced;
    }
    CFSGATE_TRY(need_whole_tree());
    CFSGATE_TRY(state_.end_use(CFSGATE_TRY(sum_file(tree_.file())),
                               {journal_->mark().segment, journal_->appended()}));
    tree_.watch().end();
    return {};
}

Result<Store::Ending> StoreImpl::end(Ending wanted) {
    stop_threads();
    if (tree_.watch().is_suspected()) examine_tree();
    // The next start needs `state` and the segment, unless a clean stop vouches for tree.mdb.
    if (wanted == Ending::Handover && check_files() && need_whole_tree() && !failure() &&
        file_identity(options_.directory + "/" + kStateFileName) &&
        file_identity(segment_path(options_.directory, journal_->mark().segment)) &&
        checkpoints_.write()) {
        return Ending::Handover;
    }
    if (!need_whole_tree() || failure()) {
        if (const auto recovered = try_recover(); !recovered) {
            log_->error("{}", recovered.error().detail);
        }
    }
    const auto left = leave_clean();
    // The next one to open the tree may be in this process.
    tree_.close();
    if (!left)
        return fail(left.error().code, "cannot mark the store clean: " + left.error().detail);
    return Ending::Clean;
}

Result<std::unique_ptr<Store>> Store::open(StoreOptions options, Logger log) {
    fit_history_to_disk(options, log);
    auto store = std::make_unique<StoreImpl>(std::move(options), std::move(log));
    CFSGATE_TRY(store->start());
    return store;
}

// --- Behind the callers ---

void StoreImpl::maintain() {
    if (!is_started_) return;
    if (journal_->flush_wanted()) {
        if (const auto flushed = journal_->sync(); !flushed) consider(flushed.error());
    }
    if (tree_.watch().is_suspected()) examine_tree();
    past_.keep_tree_before_burst();
    // A directory that has taken the place of this store's gets nothing.
    if (journal_->spare_wanted() && check_files()) {
        if (const auto status = journal_->prepare_spare(); !status) {
            log_->warn(
                "cannot preallocate the next journal segment: {}; it will be created on demand",
                status.error().detail);
        }
    }
    if (tree_.digests().is_behind()) {
        if (const auto done = index(); !done)
            log_->error("cannot build the state index: {}", done.error().detail);
    }
    if (past_.needs_snapshot()) write_due_snapshot(past_, log_);
    if (const auto expired = past_.resume_retention(); !expired) {
        log_->error("cannot expire history: {}", expired.error().detail);
    }
}

/// A purge takes content out of the past, and its traces out of tree.mdb.
Result<PurgeReport> StoreImpl::purge_history(const std::string& path,
                                             const UnmergedSource& unmerged) {
    if (path_components(path).empty()) {
        return fail(Errno::Invalid, "cannot purge the entire history; specify a path");
    }
    CFSGATE_TRY(health_.check_writable());
    std::unique_ptr<TreeReader> tree;
    Sequence last;
    {
        const MutexLock batch(batch_mutex_);
        CFSGATE_TRY(check_files());
        if (const auto synced = journal_->sync(); !synced) {
            consider(synced.error());
            return tl::unexpected(synced.error());
        }
        last = journal_->appended();
        // Nobody writes to the segments before. The new one is small, because the next purge ends it.
        constexpr std::uint64_t kSegmentAfterPurgeBytes = 256U << 10U;
        CFSGATE_TRY(journal_->go_on_after(last, kSegmentAfterPurgeBytes));
        tree = CFSGATE_TRY(tree_.read());
    }
    std::vector<UnmergedFiles> spared;
    if (unmerged) spared = CFSGATE_TRY(unmerged());
    PurgeReport report = CFSGATE_TRY(past_.purge(path, last, *tree, spared));
    tree.reset();
    const Status renewed = renew_file(checkpoints_, tree_.environment(), batch_mutex_);
    if (!renewed) {
        if (tree_.environment().is_stuck()) fail_store(renewed.error().detail);
        return fail(renewed.error().code,
                    "the content was purged from the snapshots and the journal, but tree.mdb may "
                    "still contain traces of it; repeat the command: " +
                        renewed.error().detail);
    }
    using lmdb::Table;
    CFSGATE_TRY(lmdb::scrub(tree_.environment(), tree_.file(),
                            {Table::Inode, Table::Content, Table::Dirent, Table::Child},
                            batch_mutex_));
    log_->warn("history purged for '{}': content removed from {} journal records and {} snapshots",
               path, report.records, report.snapshots.size());
    return report;
}

Result<std::string> snapshot_with_free_name(Past& past, const std::string& base) {
    std::string name = base;
    for (int i = 2;; ++i) {
        const Status created = past.create_snapshot(name);
        if (created) return name;
        if (created.error().code != Errno::Exists) return tl::unexpected(created.error());
        name = base + "-" + std::to_string(i);
    }
}

}  // namespace cfsgate::store
