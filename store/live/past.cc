// SPDX-License-Identifier: Apache-2.0
#include "store/live/past.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <utility>

#include "store/base/display.h"
#include "store/base/list_files.h"
#include "store/base/reading.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/files/snapshot.h"
#include "store/history/notes.h"
#include "store/history/past_tree.h"
#include "store/history/purge.h"
#include "store/history/snapshots.h"
#include "store/history/undo_command.h"

namespace cfsgate::store {
namespace {

/// A query replays the records since the last snapshot, and its cost depends on their number more
/// than on their size. So many make a snapshot due, once they are also as large as snapshot_cost().
constexpr std::uint64_t kSnapshotAfterRecords = 16384;
/// The journal is cut at a snapshot, so its limit must span several of them.
constexpr std::uint64_t kSnapshotsPerLimit = 4;
constexpr std::size_t kGuardSnapshotsKept = 4;
constexpr std::size_t kLostTreesKept = 4;  // of each kind
/// A host can boot with a clock that is wrong by months. After so long somebody has set it.
constexpr std::uint64_t kClockSettlesSeconds = 24ULL * 3600;

std::string guard_name(std::uint32_t time) { return kGuardNamePrefix + time_name(time); }

Result<bool> has_snapshot(const std::string& directory, const std::string& name) {
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(directory))) {
        if (snapshot.name == name) return true;
    }
    return false;
}

/// Oldest first.
Result<std::vector<SnapshotFile>> automatic_snapshots(const std::string& directory) {
    std::vector<SnapshotFile> automatic = CFSGATE_TRY(list_snapshots(directory));
    std::erase_if(automatic, [](const SnapshotFile& snapshot) {
        return snapshot.kind != SnapshotKind::Automatic;
    });
    return automatic;
}

/// When the tree in a snapshot was changed last; 0 if that is not known. A caller can set the time of a file, also to
/// one that is still to come.
std::int64_t last_change_in(const std::string& snapshot, std::int64_t now) {
    const auto header = read_snapshot_header(snapshot);
    return header && header->head.mtime <= now ? header->head.mtime : 0;
}

Result<std::vector<SegmentSpan>> journal_spans(const std::string& directory,
                                               std::uint64_t store_id) {
    const auto journal = CFSGATE_TRY(JournalReader::open(directory, store_id));
    std::vector<SegmentSpan> spans;
    std::uint64_t before = 0;
    for (const JournalSegment& segment : journal.segments()) {
        struct stat info{};
        const bool found = ::stat(segment_path(directory, segment.number).c_str(), &info) == 0;
        spans.push_back({.first = segment.first,
                         .bytes = segment.file_bytes,
                         .written = found ? info.st_mtime : 0,
                         .follows_gap = before != 0 && segment.number != before + 1});
        before = segment.number;
    }
    return spans;
}

/// Counts the segments that were begun and finished behind this record.
std::uint64_t finished_bytes_behind(const std::vector<SegmentSpan>& segments, Sequence record) {
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
        if (segments[i].first > record) bytes += segments[i].bytes;
    }
    return bytes;
}

/// The bytes that another snapshot like this one writes, with the saves file that it rewrites.
Result<std::uint64_t> snapshot_cost(const std::string& directory, const std::string& snapshot) {
    const auto saves = CFSGATE_TRY(list_files(directory, kSavesPrefix));
    return file_bytes(directory + "/" + snapshot) +
           (saves.empty() ? 0 : file_bytes(directory + "/" + saves.back()));
}

Status write_past_tree_file(const PastSource& source, Sequence at, const std::string& file,
                            std::uint64_t map_bytes) {
    const MemoryTree past = CFSGATE_TRY(load_past_tree(source, at));
    CFSGATE_TRY(remove_file(file));
    const auto environment =
        CFSGATE_TRY(lmdb::Environment::open({.file = file, .map_bytes = map_bytes, .alone = true}));
    const auto tree = CFSGATE_TRY(TreeWriter::make_new(
        CFSGATE_TRY(lmdb::Transaction::write(*environment)), source.ids, past.head()));
    for (const auto& [number, node] : past.nodes())
        CFSGATE_TRY(tree->put_in(node.inode, *node.content));
    CFSGATE_TRY(tree->set_all_names_versions(past.head().version));
    tree->set_journal(at);
    return tree->commit();
}

}  // namespace

PastImpl::PastImpl(const StoreOptions& options, LiveState& state, LiveTree& tree, Logger log,
                   std::function<Status()> check_tree)
    : options_(options),
      state_(state),
      tree_(tree),
      check_tree_(std::move(check_tree)),
      log_(std::move(log)),
      saves_(options, state, log_),
      guard_(options.guard) {}

/// Counts what earlier processes have written since the last snapshot too: perhaps none of them has written enough by
/// itself.
Status PastImpl::begin(Journal& journal, bool needs_snapshot) {
    journal_ = &journal;
    const auto snapshots = CFSGATE_TRY(automatic_snapshots(options_.directory));
    const auto segments = CFSGATE_TRY(journal_spans(options_.directory, state_.store_id()));
    const Sequence newest = snapshots.empty() ? Sequence() : snapshots.back().journal;
    const std::uint64_t after = options_.snapshot_after_bytes;
    const std::uint64_t gathered = std::min(after, finished_bytes_behind(segments, newest));
    snapshot_at_bytes_ = needs_snapshot ? 0 : after - gathered;
    early_at_record_ = newest.value() + kSnapshotAfterRecords;
    saves_.begin(journal.appended());
    if (snapshots.empty()) return {};
    const auto cost = CFSGATE_TRY(snapshot_cost(options_.directory, snapshots.back().file));
    early_at_bytes_ = cost - std::min(cost, gathered);
    return {};
}

// --- Snapshots ---

Result<std::string> PastImpl::save(const TreeReader& tree, std::string name) {
    const ReadingFor purpose("a snapshot");
    if (name.empty()) name = snapshot_name(tree.journal());
    CFSGATE_TRY(state_.announce_files({name}));
    const std::string file = CFSGATE_TRY(write_snapshot_file(options_.directory, state_.store_id(),
                                                             tree, std::move(name), check_tree_));
    log_->info("snapshot written: {}, {} entries, version {}", file, tree.usage().entries,
               tree.head().version.value());
    return file;
}

bool PastImpl::needs_snapshot() const {
    const std::uint64_t written = journal_->bytes_written();
    return written >= snapshot_at_bytes_ ||
           (written >= early_at_bytes_ && journal_->appended().value() >= early_at_record_);
}

Result<std::string> PastImpl::save_automatic() {
    // If it fails, the next attempt is not the next change.
    snapshot_at_bytes_ = early_at_bytes_ = journal_->bytes_written() + options_.segment_bytes;
    const auto view = CFSGATE_TRY(tree_.read());
    // After a power failure, the lineage would take missing heartbeats for unknown changes. Only the
    // snapshot that replaces a failed journal may be ahead of it.
    if (!journal_->failed() && journal_->synced() < view->journal()) CFSGATE_TRY(journal_->sync());
    std::string name = CFSGATE_TRY(save(*view));
    snapshot_at_bytes_ = journal_->bytes_written() + options_.snapshot_after_bytes;
    early_at_record_ = view->journal().value() + kSnapshotAfterRecords;
    const auto cost = CFSGATE_TRY(snapshot_cost(options_.directory, name));
    early_at_bytes_ = journal_->bytes_written() + cost;
    return name;
}

Result<std::string> PastImpl::write_snapshot() {
    const MutexLock lock(mutex_);
    return save_and_expire();
}

Status PastImpl::write_due_snapshot() {
    const MutexLock lock(mutex_);
    if (needs_snapshot() || is_retention_behind()) CFSGATE_TRY(save_and_expire());
    return {};
}

Result<std::string> PastImpl::save_and_expire() {
    const std::uint64_t began_at = journal_->bytes_written();
    auto name = save_automatic();
    const Status dropped = name ? drop_old() : Status();
    retention_at_bytes_ = began_at;
    CFSGATE_TRY(dropped);
    return name;
}

bool PastImpl::is_retention_behind() const {
    return journal_->bytes_written() >= retention_at_bytes_ + 2 * options_.snapshot_after_bytes;
}

Status PastImpl::resume_retention() {
    if (!retention_deferred_) return {};
    const MutexLock lock(mutex_);
    return drop_old();
}

Result<DeletionResult> PastImpl::propose(const DeletionProposal& proposal) {
    CFSGATE_TRY(state_.own_files().check());
    const Sequence current = CFSGATE_TRY(tree_.read())->journal();
    return delete_history_files(state_.source(), current, proposal);
}

/// A failure only leaves surplus snapshots until the next call.
void PastImpl::rotate(const std::string& prefix, std::size_t kept) {
    const auto snapshots =
        list_snapshots(options_.directory);  // by record, whatever the clock said
    if (!snapshots) return log_->warn("cannot rotate snapshots: {}", snapshots.error().detail);
    DeletionProposal proposal{.by = Deleter::Rotation};
    for (const SnapshotFile& snapshot : *snapshots) {
        if (snapshot.file.starts_with(prefix)) proposal.snapshots.push_back(snapshot.file);
    }
    proposal.snapshots.resize(std::max(proposal.snapshots.size(), kept) - kept);
    if (const auto deleted = propose(proposal); !deleted) {
        log_->warn("cannot rotate snapshots: {}", deleted.error().detail);
    }
}

Result<std::string> PastImpl::keep_tree(bool diverged) {
    const MutexLock lock(mutex_);
    const std::string snapshot = CFSGATE_TRY(save_automatic());
    retention_deferred_ = true;  // the cluster waits for this call, so condense later
    const std::string prefix = diverged ? kLostTreePrefix : kOldTreePrefix;
    std::string name = prefix + snapshot;
    const std::string path = options_.directory + "/" + name;
    if (file_identity(path)) CFSGATE_TRY(propose({.by = Deleter::Rotation, .snapshots = {name}}));
    CFSGATE_TRY(state_.announce_files({name}));
    if (::link((options_.directory + "/" + snapshot).c_str(), path.c_str()) != 0) {
        return fail_posix(errno, path);
    }
    CFSGATE_TRY(sync_directory(options_.directory));
    rotate(prefix + "snapshot.", kLostTreesKept);
    return name;
}

/// Whether the past can begin with the snapshot at `at`: what is older goes only when that one has been
/// read back whole. One that is damaged is set aside, or it would count as one of those that are kept.
Result<bool> PastImpl::is_good_beginning(Sequence at) {
    if (at == Sequence()) return true;  // the empty tree
    const std::string name = snapshot_name(at);
    const auto header = read_snapshot_file(options_.directory + "/" + name, nullptr);
    if (header && header->store_id == state_.store_id()) return true;
    log_->error("unusable snapshot: {}; older history is retained",
                header ? name + ": belongs to another store" : header.error().detail);
    if (header || is_damage(header.error())) {
        CFSGATE_TRY(set_aside(options_.directory, name));
    }
    return false;
}

Status PastImpl::drop_old() {
    retention_deferred_ = false;
    CFSGATE_TRY(state_.own_files().check());
    const std::int64_t now = options_.clock();
    auto automatic = CFSGATE_TRY(automatic_snapshots(options_.directory));
    const bool may_expire = automatic.empty() || saves_.condense(automatic.back().journal);
    saves_.measure();
    if (!may_expire) return {};
    for (SnapshotFile& snapshot : automatic) {
        const std::string file = options_.directory + "/" + snapshot.file;
        snapshot.written = std::max(snapshot.written, last_change_in(file, now));
    }
    const auto segments = CFSGATE_TRY(journal_spans(options_.directory, state_.store_id()));
    RetentionPolicy policy;
    if (options_.boot_clock() >= kClockSettlesSeconds) {
        policy.oldest_time = CFSGATE_TRY(saves_.advance_cutoff());
    }
    const LiveSaves::Expiry expiry = CFSGATE_TRY(saves_.plan_expiry(policy.oldest_time, now));
    policy.keep_bytes = options_.journal_keep_bytes - expiry.remaining_bytes;
    policy.spacing_bytes =
        std::min(options_.snapshot_after_bytes, options_.journal_keep_bytes / kSnapshotsPerLimit);
    const RetentionPlan plan =
        plan_retention(automatic, segments, state_.source().from_empty, policy);
    DeletionProposal proposal{
        .by = Deleter::Retention, .snapshots = plan.drop, .saves = expiry.files};
    for (const JournalSegment& segment : journal_->segments()) {
        if (segment.end.value() > plan.prune_upto.value() + 1) break;
        proposal.segments.push_back(segment.number);
    }
    if (proposal.empty()) return {};
    if (!CFSGATE_TRY(is_good_beginning(plan.prune_upto))) return {};
    CFSGATE_TRY(tree_.environment().checkpoint());  // tree.mdb must not need what goes
    retention_deferred_ = CFSGATE_TRY(propose(proposal)) == DeletionResult::Deferred;
    if (!retention_deferred_ && !proposal.segments.empty()) {
        journal_->forget_segments(proposal.segments.back());
    }
    saves_.measure();
    return {};
}

Status PastImpl::create_snapshot(const std::string& name) {
    if (!is_snapshot_name(name) || name.starts_with(kGuardNamePrefix)) {
        return fail(Errno::Invalid,
                    "'" + name +
                        "': invalid snapshot name: use at most 64 letters, digits, "
                        "'-' and '_', with at least one letter, and do not begin with " +
                        kGuardNamePrefix);
    }
    const MutexLock lock(mutex_);
    if (CFSGATE_TRY(has_snapshot(options_.directory, name))) {
        return fail(Errno::Exists, "'" + name + "': a snapshot with this name already exists");
    }
    const auto view = CFSGATE_TRY(tree_.read());
    // After a power cut other records could take the numbers of those that it has. A start goes on behind automatic
    // snapshots alone.
    CFSGATE_TRY(journal_->sync());
    CFSGATE_TRY(save(*view, named_snapshot_file(name, view->journal())));
    return {};
}

Status PastImpl::delete_snapshot(const std::string& name) {
    const MutexLock lock(mutex_);
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(options_.directory))) {
        if (snapshot.name != name) continue;
        if (snapshot.kind == SnapshotKind::Automatic) {
            return fail(
                Errno::Invalid,
                "'" + name +
                    "' is an automatic snapshot that the store needs; it expires automatically");
        }
        CFSGATE_TRY(propose({.by = Deleter::Administrator, .snapshots = {snapshot.file}}));
        CFSGATE_TRY(sync_directory(options_.directory));
        log_->info("snapshot deleted: {}", snapshot.file);
        return {};
    }
    return fail(Errno::NotFound, "'" + name + "': no such snapshot");
}

Result<std::vector<Note>> PastImpl::notes(std::uint32_t since, std::size_t most) const {
    return read_notes(options_.directory, state_.store_id(), since, most);
}

Result<PurgeReport> PastImpl::purge(const std::string& path, Sequence upto, const TreeReader& now,
                                    const std::vector<UnmergedFiles>& unmerged) {
    const MutexLock lock(mutex_);
    CFSGATE_TRY(state_.announce_files({kPurgedFileName}));
    const NamedInodes files = CFSGATE_TRY(files_ever_at(state_.source(), path, upto));
    PurgeReport report = CFSGATE_TRY(purge_past(state_.source(), path, upto, now, files, unmerged));
    CFSGATE_TRY(purge_saves(state_.source(), files, report));
    return report;
}

/// The new tree must be the one that everybody has seen: callers, caches and other nodes know what it has
/// by its version.
Status PastImpl::remake_tree(Sequence last) {
    const MutexLock lock(mutex_);  // no snapshot of the old tree may end after this
    const std::string file = options_.directory + "/new." + kTreeFileName;
    const Status made = write_past_tree_file(state_.source(), last, file, options_.map_bytes);
    const Status replaced = made ? tree_.replace(file) : made;
    ::unlink(file.c_str());  // on failure, the next start tries again
    if (made) return replaced;
    const bool is_gone =
        made.error().code == Errno::NotFound || made.error().code == Errno::Corrupt;
    return fail(is_gone ? Errno::Corrupt : made.error().code,
                "cannot rebuild corrupt tree.mdb: " + made.error().detail +
                    (is_gone ? "; restart the daemon to recover from the remaining files" : ""));
}

// --- The guard ---

bool PastImpl::note_removals(RemovalGuard::Published published) {
    published.now = options_.clock();
    if (!guard_.note(published)) return false;
    burst_waiting_ = true;
    return true;
}

Result<std::string> PastImpl::write_guard_snapshot(const RemovalBurst& burst) {
    const MutexLock lock(mutex_);
    std::string name = guard_name(burst.time);
    const auto past = CFSGATE_TRY(load_past_tree(state_.source(), burst.before));
    CFSGATE_TRY(journal_->sync());  // as for create_snapshot()
    const std::string file = named_snapshot_file(name, burst.before);
    CFSGATE_TRY(state_.announce_files({file}));
    CFSGATE_TRY(write_snapshot_file(options_.directory, state_.store_id(), past, file));
    rotate(std::string(kNamedSnapshotPrefix) + kGuardNamePrefix, kGuardSnapshotsKept);
    return name;
}

void PastImpl::keep_tree_before_burst() {
    if (!burst_waiting_.exchange(false)) return;
    auto burst = guard_.last();
    if (!burst) return;
    if (!burst->snapshot) {
        const auto name = write_guard_snapshot(*burst);
        if (name) guard_.set_snapshot(burst->snapshot.emplace(*name));
        log_->warn("mass deletion detected: {} entries below '{}' within {} s; {}", burst->removed,
                   burst->path, options_.guard.seconds,
                   name ? "the previous state is saved as snapshot " + *name +
                              "; to undo, run: " + undo_command(burst->path, *name)
                        : "cannot save a snapshot of the previous state: " + name.error().detail);
    }
    if (!burst->is_unexpected) return;
    const Status posted =
        post_notice(options_.directory,
                    {.id = guard_name(burst->time),
                     .kind = kMassDeletionNotice,
                     .time = burst->time,
                     .location = burst->snapshot ? "@" + *burst->snapshot : "",
                     .message = "Mass deletion: at least " + std::to_string(burst->removed) +
                                " entries were deleted below /etc/pve/" + burst->path,
                     .path = burst->path});
    if (!posted) log_->error("cannot record the mass deletion: {}", posted.error().detail);
}

}  // namespace cfsgate::store
