// SPDX-License-Identifier: Apache-2.0
// Writes the journal: the append-only record of what was applied, which makes a change durable and is
// the history. segment.h has the bytes, journal_reader.h reads them.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/base/histogram.h"
#include "store/base/ids.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/own_files.h"

namespace cfsgate::store {

struct JournalOptions {
    std::string directory;
    std::uint64_t store_id = 0;
    std::uint64_t segment_bytes = 0;
    JournalMark known;
    /// Told of a new segment when it is on stable storage and before anything is written to it; an
    /// error leaves it unused. So no segment with records can be missing without anybody noticing.
    std::function<Status(const JournalMark&)> announce;
    /// Changes are flushed one by one. So the blocks of a segment are written ahead, and a flush has nothing to change in
    /// the file system.
    bool flushes_often = true;
    OwnFiles* own_files = nullptr;  ///< borrowed; is told where the journal ends
};

/// Threads: add(), discard(), write() and go_on_after() belong to the one writer; sync() and the
/// rest to any.
class Journal {
public:
    /// Finds the end of the journal, and changes nothing: until begin_writing() records can be read
    /// and none can be added. Errors: Corrupt, where a segment belongs to another store, where the
    /// last one is damaged, cut short or missing, or where records are missing at the end that are
    /// known to have been there; InputOutput, where the disk cannot read all of the last one.
    static Result<std::unique_ptr<Journal>> look(JournalOptions options, Logger log);
    /// Erases a record at the end that was never finished, or begins a segment where none is.
    Status begin_writing();
    /// Puts what an earlier process may not have flushed on stable storage. A failure is final, as that of sync().
    Status prove_end() CFSGATE_EXCLUDES(mutex_);
    /// For a journal that has lost its end: begin_writing() begins a new segment behind record `last`,
    /// which a snapshot must hold by then, and leaves the others as they are, damaged or not. Errors:
    /// Corrupt, where one belongs to another store.
    static Result<std::unique_ptr<Journal>> look_behind(JournalOptions options, Sequence last,
                                                        Logger log);

    /// Makes a segment without records; durable when it returns. For a journal that is not open.
    static Status make_segment(const JournalOptions& options, std::uint64_t number, Sequence first);

    /// Collects a record for the next write().
    Sequence add(std::string payload);
    void discard();
    /// Appends what was collected with one write. On an error none of these records will be replayed.
    Status write();

    /// Takes the last write() back, as far as later starts are concerned.
    Status undo_write() CFSGATE_EXCLUDES(mutex_);

    /// Puts everything written so far on stable storage and returns its last sequence. A failure
    /// is final: the kernel may have dropped what it could not write.
    Result<Sequence> sync();

    /// A flush has failed, or what a write left could not be erased, or the file is gone from its
    /// directory: nothing more is written.
    bool failed() const { return failed_.load(); }
    /// Begins a new segment, whose first record follows `last`, which is not before the last one
    /// that counts. Everything up to there is held by a snapshot, and so is on stable storage;
    /// after a failure this is the way back, and the old segment is never written or flushed again.
    Status go_on_after(Sequence last, std::uint64_t bytes_max = UINT64_MAX)
        CFSGATE_EXCLUDES(mutex_);

    /// The segment that is written, and the last record before it.
    JournalMark mark() const CFSGATE_EXCLUDES(mutex_);
    Sequence appended() const { return Sequence(appended_.load(std::memory_order_acquire)); }
    Sequence synced() const { return Sequence(synced_.load(std::memory_order_acquire)); }
    std::uint64_t bytes_written() const { return bytes_written_.load(std::memory_order_relaxed); }
    std::uint64_t segment_count() const CFSGATE_EXCLUDES(mutex_);
    /// How long the disk took for each flush.
    Durations flushes() const { return flushes_.read(); }

    /// Every record behind `after`, in order. Errors: Corrupt, those of the sink.
    Status read(Sequence after, const RecordSink& sink) const;
    /// Makes the file that the next segment will use, unless it exists. Slow; for a background thread.
    Status prepare_spare();
    bool spare_wanted() const { return spare_wanted_.load(std::memory_order_relaxed); }
    /// Nobody else flushes, and at the end of the segment the writer would wait for all of it. For a background thread.
    bool flush_wanted() const {
        return !options_.flushes_often && !failed() &&
               unflushed_bytes_ >= options_.segment_bytes / 8;
    }
    /// The readable segments, oldest first, without their sizes.
    std::vector<JournalSegment> segments() const CFSGATE_EXCLUDES(mutex_);
    /// The segments up to `number` were deleted.
    void forget_segments(std::uint64_t number) CFSGATE_EXCLUDES(mutex_);
    const SharedIndex& index() const { return index_; }

private:
    explicit Journal(JournalOptions options, Logger log)
        : options_(std::move(options)), log_(std::move(log)) {}
    Result<UniqueFd> make_file(const std::string& path, std::uint64_t bytes) const;
    Status begin_segment(std::uint64_t number, std::uint64_t bytes_min,
                         std::uint64_t bytes_max = UINT64_MAX);
    Status adopt(std::vector<std::uint64_t> numbers);
    Status adopt_last();
    Status check_end(const SegmentInfo& last) const;
    Result<bool> was_never_begun(std::uint64_t number) const;
    Status note_segments(const std::vector<std::uint64_t>& numbers);
    Status check_place() CFSGATE_EXCLUDES(mutex_);
    tl::unexpected<Error> give_up(const Error& error) CFSGATE_EXCLUDES(mutex_);
    tl::unexpected<Error> give_up_locked(const Error& error) CFSGATE_REQUIRES(mutex_);
    Status not_failed() const CFSGATE_EXCLUDES(mutex_);

    JournalOptions options_;
    Logger log_;
    const SharedIndex index_ = std::make_shared<JournalIndex>();
    // The writer's own.
    std::string pending_;
    std::uint64_t next_ = 1;
    std::uint64_t committed_next_ = 1;
    struct End {
        std::uint64_t offset = 0;
        std::uint32_t crc = 0;
        std::uint64_t next = 1;
    };
    Status erase(std::uint64_t from, std::uint64_t to);
    /// An open segment. Of two flushes at once the kernel tells only one that a page could not be written.
    struct File {
        explicit File(UniqueFd descriptor) : fd(std::move(descriptor)) {}
        UniqueFd fd;
        Mutex flushing;  ///< held while one is under way, and until its failure is known
    };
    std::uint64_t offset_ = 0;
    std::uint64_t unproven_ = 0;  ///< the first record that an earlier process may not have flushed
    std::uint64_t size_ = 0;
    std::uint32_t crc_ = 0;
    std::uint64_t number_ = 0;
    std::string path_;  ///< of the segment that is written
    FileIdentity file_identity_;
    End before_write_;
    // Work for begin_writing().
    std::uint64_t segment_to_begin_ = 0;
    bool end_is_torn_ = false;

    mutable Mutex mutex_;
    std::shared_ptr<File> file_ CFSGATE_GUARDED_BY(mutex_);
    std::uint64_t given_up_ CFSGATE_GUARDED_BY(mutex_) = 0;  ///< how often go_on_after() was called
    std::uint64_t undone_ CFSGATE_GUARDED_BY(mutex_) = 0;    ///< and undo_write()
    std::vector<JournalSegment> segments_ CFSGATE_GUARDED_BY(mutex_);
    std::atomic<std::uint64_t> appended_{0};
    std::atomic<std::uint64_t> synced_{0};
    std::atomic<std::uint64_t> bytes_written_{0};
    std::atomic<std::uint64_t> unflushed_bytes_{0};
    std::atomic<bool> spare_wanted_{true};
    std::atomic<bool> spare_is_own_{false};     ///< made or read here, so it has only zeros
    std::atomic<bool> failed_{false};           ///< changed under the mutex
    Error failure_ CFSGATE_GUARDED_BY(mutex_);  ///< the first one
    Histogram flushes_;
};

}  // namespace cfsgate::store
