// SPDX-License-Identifier: Apache-2.0
#include "store/files/journal.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <utility>

#include "store/base/check.h"
#include "store/base/files.h"
#include "store/files/disk_space.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kSpareName = "spare.journal";
/// Room for records that is kept from one write to the next.
constexpr std::size_t kPendingKeptBytes = 4U << 20;

Status reserve_file(int fd, std::uint64_t bytes, const std::string& path) {
    const int code = ::posix_fallocate(fd, 0, static_cast<off_t>(bytes));
    if (code == 0) return {};
    return fail_posix(code, path + ": reserve " + std::to_string(bytes) + " bytes");
}

/// A new file with reserved space, so that a full disk shows here and not behind an acknowledged write.
Result<UniqueFd> make_reserved(const std::string& path, std::uint64_t bytes) {
    // A file of an earlier attempt may be one whose flush has failed.
    UniqueFd fd = CFSGATE_TRY(create_file(path));
    if (const Status reserved = reserve_file(fd.get(), bytes, path); !reserved) {
        fd.reset();
        CFSGATE_TRY(remove_file(path));
        return tl::unexpected(reserved.error());
    }
    return fd;
}

/// Bit by bit, since the flush of a caller waits behind what the disk has taken before.
Status fill_with_zeros(int fd, std::uint64_t bytes, const std::string& path) {
    constexpr std::uint64_t kBytesPerFlush = 1U << 20;
    // A larger write makes a large folio, all of which each record then dirties.
    const std::string zeros(4096, '\0');
    for (std::uint64_t at = 0; at < bytes; at += zeros.size()) {
        const auto count = std::min<std::uint64_t>(zeros.size(), bytes - at);
        CFSGATE_TRY(write_all(fd, std::string_view(zeros).substr(0, count), at, path));
        if ((at + count) % kBytesPerFlush == 0 || at + count == bytes)
            CFSGATE_TRY(sync_data(fd, path));
    }
    return {};
}

/// A spare from an archive can contain records: it may have become a segment while it was archived.
bool is_blank_spare(const std::string& path) {
    const auto spare = read_sparse_file(path);
    return spare && !spare->fault && spare->bytes.empty();
}

/// The spare's space is already allocated, so it is used even if less is free by now.
std::uint64_t next_segment_bytes(const JournalOptions& options) {
    const std::uint64_t spare = file_bytes(options.directory + "/" + std::string(kSpareName));
    const std::uint64_t scaled = scaled_segment_bytes(options.directory, options.segment_bytes);
    return spare <= options.segment_bytes ? std::max(spare, scaled) : scaled;
}

/// Makes a reserved file a durable, empty segment. OpenZFS does not log growth by fallocate, so only
/// a write to the last byte makes the size survive a power failure.
Status initialize_segment(int fd, SegmentHeader& header, const std::string& path) {
    CFSGATE_TRY(write_all(fd, std::string(1, '\0'), header.file_bytes - 1, path));
    CFSGATE_TRY(write_all(fd, encode_segment_header(header), 0, path));
    return sync_data(fd, path);
}

Status watch_end(const JournalOptions& options, const std::string& path, std::uint64_t end) {
    if (options.own_files == nullptr) return {};
    return options.own_files->watch(OwnFiles::Role::Segment, path, end);
}

void note_write(const JournalOptions& options, std::uint64_t offset, std::string_view bytes) {
    if (options.own_files == nullptr) return;
    options.own_files->note_write(OwnFiles::Role::Segment, offset, bytes);
}

}  // namespace

Status Journal::make_segment(const JournalOptions& options, std::uint64_t number, Sequence first) {
    const std::string path = segment_path(options.directory, number);
    const std::uint64_t bytes = scaled_segment_bytes(options.directory, options.segment_bytes);
    const UniqueFd fd = CFSGATE_TRY(make_reserved(path, bytes));
    SegmentHeader header{
        .store_id = options.store_id, .number = number, .first = first, .file_bytes = bytes};
    CFSGATE_TRY(initialize_segment(fd.get(), header, path));
    return sync_directory(options.directory);
}

Result<std::unique_ptr<Journal>> Journal::look(JournalOptions options, Logger log) {
    std::unique_ptr<Journal> journal(new Journal(std::move(options), std::move(log)));
    CFSGATE_TRY(journal->adopt(CFSGATE_TRY(segment_numbers(journal->options_.directory))));
    return journal;
}

Result<std::unique_ptr<Journal>> Journal::look_behind(JournalOptions options, Sequence last,
                                                      Logger log) {
    std::unique_ptr<Journal> journal(new Journal(std::move(options), std::move(log)));
    const auto numbers = CFSGATE_TRY(segment_numbers(journal->options_.directory));
    CFSGATE_TRY(journal->note_segments(numbers));
    const std::uint64_t known = journal->options_.known.segment;
    journal->segment_to_begin_ = std::max(known, numbers.empty() ? 0 : numbers.back()) + 1;
    journal->next_ = last.value() + 1;
    journal->committed_next_ = journal->next_;
    journal->appended_ = last.value();
    journal->synced_ = last.value();
    return journal;
}

/// Those that cannot be read are left out: nobody reads, writes or removes them. Whether one of them
/// is needed shows when records are read.
Status Journal::note_segments(const std::vector<std::uint64_t>& numbers) {
    for (const std::uint64_t number : numbers) {
        const std::string path = segment_path(options_.directory, number);
        const auto header = read_segment_header(options_.directory, number);
        if (!header && !is_damage(header.error())) return tl::unexpected(header.error());
        if (!header) {
            log_->error("skipping journal segment: {}", header.error().detail);
            continue;
        }
        if (!header->belongs_to(options_.store_id, number)) {
            return fail(Errno::Corrupt, path + ": belongs to another store or journal position");
        }
        MutexLock lock(mutex_);
        add_segment(segments_, {.number = number, .first = header->first});
    }
    return {};
}

/// Made, and the machine stopped before its header was written. A segment that was announced is none
/// of those.
Result<bool> Journal::was_never_begun(std::uint64_t number) const {
    const std::uint64_t known = options_.known.segment;
    if (known != 0 && number <= known) return false;
    const std::string path = segment_path(options_.directory, number);
    const SparseBytes segment = CFSGATE_TRY(read_sparse_file(path));
    if (segment.fault) return tl::unexpected(*segment.fault);
    const std::string_view bytes = segment.bytes;
    if (bytes.size() > kSegmentHeaderBytes && !all_zero(bytes.substr(kSegmentHeaderBytes))) {
        return false;
    }
    const auto header = decode_segment_header(bytes, path);
    return !header || segment.size < header->file_bytes;
}

/// Only the last segment is read whole: a start must not cost what the history weighs.
Status Journal::adopt(std::vector<std::uint64_t> numbers) {
    if (!numbers.empty() && CFSGATE_TRY(was_never_begun(numbers.back()))) {
        segment_to_begin_ = numbers.back();
        numbers.pop_back();
        log_->warn("recreating uninitialized journal segment {}",
                   segment_path(options_.directory, segment_to_begin_));
    }
    const std::uint64_t known = options_.known.segment;
    if (numbers.empty() ? known != 0 : numbers.back() < known) {
        return fail(Errno::Corrupt, segment_path(options_.directory, known) + ": is missing");
    }
    if (numbers.empty()) {
        segment_to_begin_ = std::max<std::uint64_t>(segment_to_begin_, 1);
    } else {
        number_ = numbers.back();
        numbers.pop_back();
        CFSGATE_TRY(note_segments(numbers));
        CFSGATE_TRY(adopt_last());
    }
    if (appended() >= options_.known.last) return {};
    return fail(Errno::Corrupt, options_.directory + ": the journal ends at record " +
                                    std::to_string(appended().value()) + ", but record " +
                                    std::to_string(options_.known.last.value()) +
                                    " had been written");
}

Status Journal::check_end(const SegmentInfo& last) const {
    if (last.cut_short()) {
        return fail(Errno::Corrupt, path_ + ": truncated to " + std::to_string(last.file_bytes) +
                                        " bytes of " + std::to_string(last.made_bytes));
    }
    const std::uint64_t next = last.first.value() + last.records;
    if (last.damaged || next <= options_.known.last.value()) {
        return fail(Errno::Corrupt, path_ + ": record " + std::to_string(next) +
                                        " is corrupt, although it had been flushed or applied");
    }
    return {};
}

Status Journal::adopt_last() {
    path_ = segment_path(options_.directory, number_);
    const SegmentInfo last =
        CFSGATE_TRY(scan_segment(options_.directory, number_, options_.store_id, nullptr, index_));
    // It may hold the last changes, and the disk may give them at the next attempt.
    if (last.fault) return tl::unexpected(*last.fault);
    CFSGATE_TRY(check_end(last));
    next_ = last.first.value() + last.records;
    offset_ = last.end;
    unproven_ = last.unproven;
    size_ = last.file_bytes;
    crc_ = last.last_crc;
    committed_next_ = next_;
    appended_ = next_ - 1;
    end_is_torn_ = !last.rest.empty();
    UniqueFd fd = CFSGATE_TRY(open_file(path_, O_RDWR));
    file_identity_ = CFSGATE_TRY(file_identity(fd.get(), path_));
    CFSGATE_TRY(watch_end(options_, path_, offset_));
    MutexLock lock(mutex_);
    add_segment(segments_, {.number = number_, .first = last.first});
    file_ = std::make_shared<File>(std::move(fd));
    return {};
}

Status Journal::begin_writing() {
    if (segment_to_begin_ != 0) return begin_segment(segment_to_begin_, 0);
    if (!end_is_torn_) return {};
    // Records behind a torn one would continue the chain, were it written again as it was.
    log_->warn("discarding torn write in {} after record {}", path_, appended().value());
    CFSGATE_TRY(erase(offset_, size_));
    CFSGATE_TRY(sync());
    return {};
}

/// A page that the kernel could not write is clean afterwards, and it says so once, perhaps to that process. So a flush
/// proves nothing of what is there; only of what is written again.
Status Journal::prove_end() {
    constexpr std::uint64_t kPieceBytes = 1U << 20;
    std::shared_ptr<File> file;
    {
        const MutexLock lock(mutex_);
        file = file_;
    }
    const auto write_again = [&]() -> Status {
        std::string piece;
        while (unproven_ < offset_) {
            piece.resize(std::min(kPieceBytes, offset_ - unproven_));
            const ssize_t count =
                ::pread(file->fd.get(), piece.data(), piece.size(), static_cast<off_t>(unproven_));
            if (count <= 0) return fail_posix(count < 0 ? errno : EIO, path_);
            piece.resize(static_cast<std::size_t>(count));
            CFSGATE_TRY(write_all(file->fd.get(), piece, unproven_, path_));
            unproven_ += piece.size();
        }
        return {};
    };
    if (auto written = write_again(); !written) return give_up(written.error());
    CFSGATE_TRY(sync());
    return {};
}

/// The spare file where there is one of that size.
Result<UniqueFd> Journal::make_file(const std::string& path, std::uint64_t bytes) const {
    const std::string spare = options_.directory + "/" + std::string(kSpareName);
    if (file_bytes(spare) == bytes && (spare_is_own_ || is_blank_spare(spare)) &&
        std::rename(spare.c_str(), path.c_str()) == 0) {
        return open_file(path, O_RDWR);
    }
    return make_reserved(path, bytes);
}

Status Journal::begin_segment(std::uint64_t number, std::uint64_t bytes_min,
                              std::uint64_t bytes_max) {
    const std::string path = segment_path(options_.directory, number);
    const std::uint64_t bytes =
        std::max(std::min(next_segment_bytes(options_), bytes_max), bytes_min);
    // An earlier attempt may have begun to watch a file of this name.
    if (options_.own_files != nullptr) options_.own_files->forget(OwnFiles::Role::Segment);
    UniqueFd fd = CFSGATE_TRY(make_file(path, bytes));
    // Nothing counts any more that is written to the segment before, also if this one cannot be begun now.
    size_ = offset_;
    SegmentHeader header{.store_id = options_.store_id,
                         .number = number,
                         .first = Sequence(committed_next_),
                         .file_bytes = bytes};
    CFSGATE_TRY(initialize_segment(fd.get(), header, path));
    CFSGATE_TRY(sync_directory(options_.directory));
    const FileIdentity identity = CFSGATE_TRY(file_identity(fd.get(), path));
    CFSGATE_TRY(watch_end(options_, path, kSegmentHeaderBytes));
    if (options_.announce) {
        CFSGATE_TRY(options_.announce({number, Sequence(committed_next_ - 1)}));
    }

    number_ = number;
    path_ = path;
    file_identity_ = identity;
    offset_ = kSegmentHeaderBytes;
    unproven_ = offset_;
    size_ = bytes;
    crc_ = header.crc;
    spare_wanted_ = true;
    MutexLock lock(mutex_);
    file_ = std::make_shared<File>(std::move(fd));
    add_segment(segments_, {.number = number, .first = header.first});
    return {};
}

Sequence Journal::add(std::string payload) {
    append_record(pending_, Sequence(next_), std::move(payload));
    return Sequence(next_++);
}

void Journal::discard() {
    pending_.clear();
    next_ = committed_next_;
}

Status Journal::write() {
    if (pending_.empty()) return {};
    CFSGATE_TRY(not_failed());
    CFSGATE_TRY(check_place());
    if (offset_ + pending_.size() > size_) {
        // Also in relaxed mode: newer records behind a gap would be no suffix that is lost.
        CFSGATE_TRY(sync());
        CFSGATE_TRY(begin_segment(number_ + 1, kSegmentHeaderBytes + pending_.size()));
    }
    // The chain depends on the segment that the records land in, so it is closed here.
    const std::uint32_t crc = seal_records(pending_, crc_, synced_ + 1 >= committed_next_);
    std::shared_ptr<File> file;
    {
        MutexLock lock(mutex_);
        file = file_;
    }
    before_write_ = {offset_, crc_, committed_next_};
    if (auto status = write_all(file->fd.get(), pending_, offset_, path_); !status) {
        // Part of it may have arrived: a later start must not find a record there.
        const std::uint64_t end = offset_ + pending_.size();
        discard();
        if (auto erased = erase(offset_, end); !erased) return give_up(status.error());
        return status;
    }
    note_write(options_, offset_, pending_);
    index_->note({number_, offset_, crc_, Sequence(committed_next_)});
    const std::size_t written = pending_.size();
    bytes_written_ += written;
    offset_ += written;
    crc_ = crc;
    committed_next_ = next_;
    pending_.clear();
    // The record of a takeover can hold a whole tree; the next ones are small again.
    if (pending_.capacity() > kPendingKeptBytes) pending_.shrink_to_fit();
    appended_.store(committed_next_ - 1, std::memory_order_release);
    unflushed_bytes_ += written;
    return {};
}

/// No start would find records in a file that was removed, or below a directory that was.
Status Journal::check_place() {
    const auto found = file_identity(path_);
    if (found && *found == file_identity_) return {};
    return give_up({Errno::InputOutput,
                    found ? path_ + ": was replaced by another file" : found.error().detail});
}

tl::unexpected<Error> Journal::give_up(const Error& error) {
    const MutexLock lock(mutex_);
    return give_up_locked(error);
}

/// Nothing more is written. Returns the first error of all, which says what has happened.
tl::unexpected<Error> Journal::give_up_locked(const Error& error) {
    if (!failed_) failure_ = error;
    failed_ = true;
    note_write(options_, 0, {});  // the kernel may have dropped the last pages
    return tl::unexpected(failure_);
}

Status Journal::not_failed() const {
    if (!failed_) return {};
    const MutexLock lock(mutex_);
    return fail(failure_.code == Errno::NoSpace ? Errno::NoSpace : Errno::InputOutput,
                "the journal is unavailable after an earlier failure: " + failure_.detail);
}

Result<Sequence> Journal::sync() {
    CFSGATE_TRY(not_failed());
    // All at one moment: a segment begun after it was preceded by a flush of the old one.
    Sequence upto;
    std::shared_ptr<File> file;
    std::uint64_t given_up = 0;
    std::uint64_t undone = 0;
    Sequence synced_before;
    {
        MutexLock lock(mutex_);
        upto = appended();
        synced_before = synced();
        file = file_;
        given_up = given_up_;
        undone = undone_;
    }
    const MutexLock flushing(file->flushing);
    CFSGATE_TRY(not_failed());
    // The one that this one has waited for may have done its work.
    if (synced_before < upto && synced() >= upto) return upto;
    unflushed_bytes_ = 0;
    const auto begin = std::chrono::steady_clock::now();
    const Status status = sync_data(file->fd.get(), options_.directory + "/journal");
    flushes_.add(std::chrono::steady_clock::now() - begin);
    MutexLock lock(mutex_);
    // If this file was given up meanwhile, a snapshot holds its records.
    if (!status && given_up == given_up_) {
        return give_up_locked(status.error());
    }
    // Else another record may have the number of one that was taken back, and have come too late.
    if (undone == undone_) {
        synced_ = std::max(synced_.load(), std::min(upto.value(), appended_.load()));
    }
    return upto;
}

/// All of it: a record left behind an erased one would continue the chain, were that one written
/// again as it was.
Status Journal::erase(std::uint64_t from, std::uint64_t to) {
    std::shared_ptr<File> file;
    {
        MutexLock lock(mutex_);
        file = file_;
    }
    const std::string zeros(to - from, '\0');
    return write_all(file->fd.get(), zeros, from, segment_path(options_.directory, number_));
}

Status Journal::undo_write() {
    const std::uint64_t end = std::exchange(offset_, before_write_.offset);
    crc_ = before_write_.crc;
    committed_next_ = before_write_.next;
    next_ = committed_next_;
    {
        MutexLock lock(mutex_);
        ++undone_;
        appended_ = committed_next_ - 1;
        synced_ = std::min(synced_.load(), appended_.load());
    }
    note_write(options_, 0, {});
    return erase(before_write_.offset, end);
}

Status Journal::go_on_after(Sequence last, std::uint64_t bytes_max) {
    CFSGATE_CHECK(last >= appended());
    pending_.clear();
    committed_next_ = last.value() + 1;
    next_ = committed_next_;
    {
        // First, so that a flush of the new file never takes its failure for one of the old.
        MutexLock lock(mutex_);
        ++given_up_;
    }
    CFSGATE_TRY(begin_segment(number_ + 1, 0, bytes_max));
    MutexLock lock(mutex_);
    appended_ = last.value();
    synced_ = last.value();
    failed_ = false;
    return {};
}

JournalMark Journal::mark() const {
    MutexLock lock(mutex_);
    if (segments_.empty()) return {};
    return {segments_.back().number, Sequence(segments_.back().first.value() - 1)};
}

std::uint64_t Journal::segment_count() const {
    MutexLock lock(mutex_);
    return segments_.size();
}

Status Journal::read(Sequence after, const RecordSink& sink) const {
    if (appended() <= after) return {};
    return JournalReader(options_.directory, options_.store_id, segments())
        .read(after, appended(), sink);
}

Status Journal::prepare_spare() {
    spare_wanted_ = false;
    const std::string name(kSpareName);
    // One that an earlier process left is kept. A sparse copy of it has no space reserved.
    const std::string left = options_.directory + "/" + name;
    const auto file = open_file(left, O_RDWR);
    spare_is_own_ = file && file_bytes(left) == next_segment_bytes(options_) &&
                    is_blank_spare(left) && reserve_file(file->get(), file_bytes(left), left);
    if (spare_is_own_) return {};
    const std::uint64_t bytes = scaled_segment_bytes(options_.directory, options_.segment_bytes);
    CFSGATE_TRY(write_unlisted_file(
        options_.directory, name, [&](int fd, const std::string& path) -> Status {
            CFSGATE_TRY(reserve_file(fd, bytes, path));
            return options_.flushes_often ? fill_with_zeros(fd, bytes, path) : Status();
        }));
    spare_is_own_ = true;
    return {};
}

std::vector<JournalSegment> Journal::segments() const {
    const MutexLock lock(mutex_);
    return segments_;
}

void Journal::forget_segments(std::uint64_t number) {
    index_->forget(0, number);
    const MutexLock lock(mutex_);
    std::erase_if(segments_, [&](const JournalSegment& one) { return one.number <= number; });
}

}  // namespace cfsgate::store
