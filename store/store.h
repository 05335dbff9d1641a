// SPDX-License-Identifier: Apache-2.0
// The store of one node: the live tree in LMDB, the journal of what was applied, snapshots.
//
// A change takes three steps: a Batch applies operations in one write transaction; commit() appends
// their journal records and publishes the new tree; sync() puts the journal on stable storage.
// Files in the directory: tree.mdb, journal.*, snapshot.*, lost.*, state. See docs/internals/store.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/clock.h"
#include "store/base/histogram.h"
#include "store/base/log.h"
#include "store/base/reading.h"
#include "store/base/result.h"
#include "store/change/apply.h"
#include "store/change/takeover_types.h"
#include "store/files/journal_index.h"
#include "store/history/reports.h"
#include "store/history/saves/save.h"
#include "store/live/descriptor_keeper.h"
#include "store/model/index.h"
#include "store/model/inode.h"
#include "store/model/operation.h"
#include "store/tree/change_counters.h"
#include "store/tree/guests.h"
#include "store/tree/lock_leases.h"
#include "store/tree/read_view.h"

namespace cfsgate::store {

enum class Durability : std::uint8_t {
    Durable,  ///< sync() returns when the journal is on stable storage
    Relaxed,  ///< sync() returns at once: a power cut may take the last moments, never consistency
};

struct StoreOptions {
    std::string directory;
    Durability durability = Durability::Durable;
    std::uint64_t map_bytes = 8ULL << 30;
    std::uint64_t segment_bytes = 16ULL << 20;
    std::uint64_t snapshot_after_bytes = 64ULL << 20;  ///< journal gathered since the last snapshot
    /// The past is kept as long as it is within both (store/history/snapshots.h).
    std::uint64_t journal_keep_bytes = 256ULL << 20;
    bool journal_keep_bytes_configured = false;  ///< so a small disk does not reduce it
    std::uint32_t journal_keep_seconds = 30U * 24 * 3600;
    IgnoredPaths ignored;  ///< by the condensed history
    /// So long changes gather in memory, beside the journal, before they are written to tree.mdb. 0: each is written
    /// there at once.
    std::chrono::milliseconds checkpoint_after{50};
    /// Writers wait for retention when it falls behind. Store::open() sets it.
    bool is_disk_small = false;
    GuardLimits guard;
    /// Names this boot of the machine; a power cut changes it.
    std::function<std::string()> boot_id;  ///< empty: /proc/sys/kernel/random/boot_id
    WallClock clock = system_wall_clock();
    /// Keeps tree.mdb open for the next process. Without one a start that follows no close() builds the
    /// tree anew: nothing tells then whether its pages have survived.
    DescriptorKeeper keeper;
    /// Measures the leases of locks. Nothing of the past is too old on the first day after a boot.
    BootClock boot_clock = system_boot_clock();
};

/// The kind of the last start, for the log and for `status`.
enum class StartKind : std::uint8_t {
    Fresh,    ///< no store was there
    Clean,    ///< stopped cleanly
    Resumed,  ///< no clean stop, and tree.mdb is proven whole; the last records were replayed
    Rebuilt,  ///< no clean stop, or a damaged tree.mdb: made anew from snapshot and journal
};
std::string_view to_string(StartKind kind);

/// The past that a store keeps. Threads: any.
class Past {
public:
    virtual ~Past() = default;

    /// Writes a snapshot of the tree as published, and drops what it makes unnecessary. Returns the file's
    /// name.
    virtual Result<std::string> write_snapshot() = 0;
    /// A snapshot of the tree as published, kept until it is deleted. Errors: Invalid, Exists for
    /// the name (is_snapshot_name()).
    virtual Status create_snapshot(const std::string& name) = 0;
    /// A named one, or a tree that a takeover has replaced. Errors: NotFound; Invalid for an
    /// automatic one, which the store needs.
    virtual Status delete_snapshot(const std::string& name) = 0;
    /// The notes of the last `most` annotated changes that are not older than `since`, oldest
    /// first. Reads the journal: slow, for a start.
    virtual Result<std::vector<Note>> notes(std::uint32_t since, std::size_t most) const = 0;
    /// The last time that many entries went in a short time.
    virtual std::optional<RemovalBurst> last_removal_burst() const = 0;

    /// Does no I/O.
    virtual HistoryReach reach() const = 0;
    virtual const IgnoredPaths& ignored() const = 0;
};

/// Saves the current state as the snapshot `base`, or `base`-2 and so on. Returns the name.
Result<std::string> snapshot_with_free_name(Past& past, const std::string& base);

class Store {
public:
    /// Opens the store in `options.directory`, or makes a new one there. The caller holds the
    /// directory's lock (directory_lock.h). Errors: Corrupt, NoSpace, InputOutput and what the
    /// system says, with the file in the detail.
    static Result<std::unique_ptr<Store>> open(StoreOptions options, Logger log);

    /// Whether there is a store in the directory.
    static bool exists(const std::string& directory);

    virtual ~Store() = default;

    /// Any thread.
    virtual Result<std::unique_ptr<ReadView>> read() const = 0;

    /// Called for each entry about to vanish (deleted, or replaced by rename), inside the write
    /// transaction and before the change is published. Set once, before the first batch.
    using RemovalObserver = store::RemovalObserver;
    virtual void observe_removals(RemovalObserver observer) = 0;
    /// The same for a takeover as a whole, after its removals.
    using TakeoverObserver = std::function<void(const ImminentTakeover&)>;
    virtual void observe_takeovers(TakeoverObserver observer) = 0;

    /// Sees the tree right after a change, in its transaction. What it returns is kept in the
    /// journal record of the change, on this node alone, unless it is empty. Must not block.
    using Annotate = std::function<std::string(const ReadView&, const Applied&)>;

    /// One write transaction. One at a time, on one thread from begin to end.
    class Batch {
    public:
        virtual ~Batch() = default;  ///< without commit(): nothing happened
        /// Performs an operation; a refused one changes nothing and is no error of the batch. After
        /// a result of InputOutput or NoSpace with `broken` the whole batch must be dropped.
        /// `annotate`, where given, is asked right after a change; what it returns is its note.
        virtual Applied apply(const Operation& operation, const Stamp& stamp,
                              const Annotate& annotate = {}) = 0;
        /// The tree as this batch has made it so far.
        virtual const ReadView& view() const = 0;
        /// Appends the journal records, then publishes the tree. Returns the last record's number,
        /// for sync(). On an error nothing of the batch happened. Errors: NoSpace, InputOutput.
        virtual Result<Sequence> commit() = 0;
    };
    virtual Result<std::unique_ptr<Batch>> begin() = 0;

    /// Makes the tree that of another member, in one transaction: the new tree whole, or nothing. It
    /// is journaled like a batch, and as durable after sync(). If configuration may be lost, a
    /// snapshot of the tree is written first and kept (history/snapshots.h). To be called like begin(),
    /// with no batch open. Errors: BadMessage where the result is no tree or has another index;
    /// NoSpace, InputOutput; ReadOnly in the error state.
    virtual Result<TakeoverReport> take_over(const Takeover& takeover) = 0;

    /// Puts every journal record up to `upto` on stable storage (Durable), or returns (Relaxed).
    /// Any thread; callers that overlap share one flush. Errors: InputOutput: the store is then in
    /// its error state and refuses changes.
    virtual Status sync(Sequence upto) = 0;
    /// As sync(), but it flushes in both modes. For a file that must not be ahead of the journal.
    virtual Status flush(Sequence upto) = 0;
    /// Whether sync() has something to wait for.
    virtual bool needs_flush(Sequence upto) const = 0;

    /// Why the store refuses changes; nothing while it is well.
    virtual std::optional<std::string> failure() const = 0;
    /// Whether the state directory still holds this store's files (files/own_files.h). Call it before
    /// writing any other file there. Errors: ReadOnly: another program replaced them, and the store
    /// stays failed; others: the directory has moved.
    virtual Status check_files() const = 0;
    /// Why the last change could not be stored; nothing as soon as one is stored again.
    virtual std::optional<std::string> trouble() const = 0;

    /// Back to service after an error, if that is possible now: a fresh snapshot takes the place of
    /// what the journal may have lost, and a new segment that of the one which failed. After changes
    /// were refused for want of space: whether there is some again. Nothing happens to a store that
    /// is well. A damaged tree.mdb is made anew from snapshot and journal; reads of the old one go on
    /// meanwhile. Waits for an open batch. Errors: NoSpace, InputOutput: the cause persists; Corrupt:
    /// tree.mdb is damaged and so is the journal: only the next start takes what there is.
    virtual Status try_recover() = 0;
    /// For who has found that the tree does not hold together, although each entry can be read. The store
    /// refuses changes then, as after damage that it meets itself, until try_recover() has succeeded.
    virtual void condemn_tree(const std::string& why) = 0;
    /// From now on try_recover() is called by the store itself after an error, at growing intervals.
    /// For an owner whose changes need nothing else after an error: a cluster's do.
    virtual void recover_by_itself() = 0;

    virtual const GuestRegistry& guests() const = 0;
    virtual const ChangeCounters& change_counters() const = 0;
    virtual LockLeases& lock_leases() = 0;
    virtual JournalStatus journal_status() const = 0;
    /// Grows with each batch or state transfer that may have changed more than runtime state.
    virtual std::uint64_t configuration_changes() const = 0;
    /// Counts the batches and state transfers that read() can see. None while one becomes visible.
    virtual std::optional<std::uint64_t> publications() const = 0;
    /// The reader that began first; none if nobody reads.
    virtual std::optional<OldestReader> oldest_reader() const = 0;
    virtual StartKind start_kind() const = 0;
    virtual std::uint64_t file_system_id() const = 0;  ///< random in local mode, never 0
    /// Durable when it returns. The newest 16 former ones stay known. Errors: Invalid for 0.
    virtual Status set_file_system_id(std::uint64_t id) = 0;
    /// The present one, or a former one: file handles with it were issued here.
    virtual bool is_own_file_system_id(std::uint64_t id) const = 0;

    /// The index and the checksum of the whole tree as published. Of the index only what has changed
    /// since the last question is hashed; the checksum is kept until anything changes.
    virtual Result<Index> index() const = 0;
    virtual Result<std::string> encoded_index() const = 0;
    virtual Result<Digest> tree_checksum() const = 0;

    virtual Past& past() = 0;
    /// Lets a reader of the history begin near the records that it needs.
    virtual SharedIndex journal_index() const = 0;
    /// Takes the content of what ever was at `path` or below out of this node's past; the present
    /// stays. Repeatable, also after an end in the middle. Errors: Invalid for the root; ReadOnly
    /// in the error state; NoSpace, InputOutput. `unmerged` names the content to spare. It is called
    /// once the end of the purged range is fixed, so it cannot miss a concurrent takeover.
    virtual Result<PurgeReport> purge_history(const std::string& path,
                                              const UnmergedSource& unmerged = {}) = 0;

    enum class Ending : std::uint8_t {
        Clean,  ///< everything on stable storage, state "clean", tree.mdb closed
        Handover,  ///< no flush; the next process gets tree.mdb's descriptor, and starts as after a crash
    };
    /// The last call. Returns how the store has ended: one with a fault is never handed over.
    virtual Result<Ending> end(Ending wanted) = 0;
    Status close() {
        CFSGATE_TRY(end(Ending::Clean));
        return {};
    }
};

}  // namespace cfsgate::store
