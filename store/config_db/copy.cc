// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/copy.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/copy_writer.h"
#include "store/config_db/generation.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/new_database.h"

namespace cfsgate::store {
namespace {

/// Hashing a larger file would delay the start.
constexpr std::uint64_t kDigestedBytesMax = 16U << 20U;

UniqueFd pin_file(const std::string& path) {
    return UniqueFd(::open(path.c_str(), O_PATH | O_CLOEXEC));
}

/// File times advance in ticks of up to 10 ms. Moving a recent one into the past ensures that the
/// next write by anyone changes it.
Status backdate(const std::string& path) {
    using std::chrono::nanoseconds;
    using std::chrono::seconds;
    constexpr std::chrono::milliseconds kTickMax{20};
    constexpr std::uint32_t kJitterNanoseconds = 1'000'000;
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) return fail_posix(errno, path + ": stat");
    const nanoseconds time = seconds(status.st_mtim.tv_sec) + nanoseconds(status.st_mtim.tv_nsec);
    if (std::chrono::abs(std::chrono::system_clock::now().time_since_epoch() - time) >= kTickMax) {
        return {};
    }
    const nanoseconds past =
        time - kTickMax - nanoseconds(random_generation() % kJitterNanoseconds);
    const std::array<timespec, 2> times{
        {{0, UTIME_OMIT}, {past / seconds(1), (past % seconds(1)).count()}}};
    if (::utimensat(AT_FDCWD, path.c_str(), times.data(), 0) == 0) return {};
    return fail_posix(errno, path + ": utimensat");
}

tl::unexpected<Error> fail_changed(const std::string& file) {
    return fail(Errno::Busy, file + ": another program is writing to it");
}

Result<DatabaseStamp> stamp_existing(const std::string& file) {
    const auto stamp = CFSGATE_TRY(stamp_database(file));
    if (!stamp) return fail_changed(file);
    return *stamp;
}

tl::unexpected<Error> fail_replaced(const std::string& file) {
    return fail(Errno::Exists, file +
                                   " was replaced; the next start replaces the current state with "
                                   "it. To prevent that, delete the file while the service runs");
}

tl::unexpected<Error> fail_overlap(const std::string& file) {
    return fail(Errno::Exists,
                file + " has edits that overlap later changes; restart the service to merge them");
}

/// The lines by which released binaries, and the fast path of a start, recognize an unedited copy.
std::vector<KnownFile> known_lines(const DatabaseStamp& stamp, const std::string& digest) {
    std::vector<KnownFile> lines{{stamp.fingerprint(), digest, true}};
    if (stamp.closed_fingerprint() != stamp.fingerprint()) {
        lines.push_back({stamp.closed_fingerprint(), digest, true});
    }
    return lines;
}

/// The same with a digest, which also recognizes a file that was touched. Empty if it has changed.
Result<std::vector<KnownFile>> known_lines(const std::string& file, const DatabaseStamp& stamp) {
    if (stamp.bytes + stamp.wal_bytes > kDigestedBytesMax) return known_lines(stamp, "");
    const std::string digest = CFSGATE_TRY(digest_database(file));
    if (CFSGATE_TRY(stamp_database(file)) != stamp) return std::vector<KnownFile>();
    return known_lines(stamp, digest);
}

/// Leaves no log that SQLite would apply to the next config.db.
Status make_way_for_copy(const std::string& directory, const std::optional<DatabaseStamp>& stamp,
                         bool is_disposable, const std::string& time) {
    const std::string file = config_db_path(directory);
    struct stat wal{};
    const bool has_log = exists(file + "-journal") ||
                         (::stat((file + "-wal").c_str(), &wal) == 0 && wal.st_size > 0);
    if (!has_log && (!stamp || is_disposable)) return discard_wal(file);
    // From here until the rename, a missing file does not mean that the administrator deleted it.
    CFSGATE_TRY(forget_config_db_written(directory));
    return put_config_db_aside(directory, config_db_aside_name(directory, time));
}

}  // namespace

ConfigDbCopy::ConfigDbCopy(std::string directory, std::uint64_t store_id)
    : directory_(std::move(directory)),
      file_(config_db_path(directory_)),
      store_id_(store_id),
      pinned_(pin_file(file_)) {}

Result<ConfigDbCopy::Found> ConfigDbCopy::refresh() {
    if (!record_) record_ = CFSGATE_TRY(read_config_db_record(directory_));
    // Until then, an older copy that is put back would pass for the current one.
    if (unsaved_record_) CFSGATE_TRY(save(*unsaved_record_));
    const auto stamp = CFSGATE_TRY(stamp_database(file_));
    if (!stamp) {
        const bool has_vanished = pinned_.valid();
        stamp_.reset();
        rows_ = {};
        is_noted_written_ = false;
        CFSGATE_TRY(forget_config_db_written(directory_));
        pinned_ = UniqueFd();
        return has_vanished ? Found::Deleted : Found::Obsolete;
    }
    if (!is_pinned_file()) CFSGATE_TRY(forget_file());
    if (stamp == stamp_) return verdict_;
    stamp_.reset();
    rows_ = {};
    auto found = examine(*stamp);
    verdict_ = found && *found == Found::Reloaded ? Found::Same : found;
    const bool is_lasting =
        found || found.error().code == Errno::Exists || found.error().code == Errno::Corrupt;
    if (!is_lasting) stamp_.reset();
    return found;
}

bool ConfigDbCopy::is_pinned_file() const {
    struct stat pinned{};
    struct stat named{};
    if (!pinned_.valid()) return false;
    // If either call fails, so will whatever uses the file next.
    return ::fstat(pinned_.get(), &pinned) != 0 || ::stat(file_.c_str(), &named) != 0 ||
           pinned.st_ino == named.st_ino;
}

/// Another file has taken the name. It is a replacement even if it has the current generation.
Status ConfigDbCopy::forget_file() {
    stamp_.reset();
    if (pinned_.valid()) {
        const DatabaseStamp stamp = CFSGATE_TRY(stamp_existing(file_));
        if (CFSGATE_TRY(identify_copy(file_, stamp, *record_)).has_stale_wal) {
            CFSGATE_TRY(discard_wal(file_));
        }
        CFSGATE_TRY(save({}));
    }
    pinned_ = pin_file(file_);
    return {};
}

Result<ConfigDbCopy::Found> ConfigDbCopy::examine(const DatabaseStamp& stamp) {
    const CopyIdentity identity = CFSGATE_TRY(identify_copy(file_, stamp, *record_));
    if (identity.has_stale_wal) CFSGATE_TRY(discard_wal(file_));
    generation_ = identity.generation;
    if (generation_ != 0) return load();
    stamp_ = stamp;
    if (!CFSGATE_TRY(record_->find(stamp, file_))) return fail_replaced(file_);
    return Found::Obsolete;
}

Result<ConfigDbCopy::Found> ConfigDbCopy::load() {
    CFSGATE_TRY(backdate(file_));
    const DatabaseStamp stamp = CFSGATE_TRY(stamp_existing(file_));
    const auto copy = read_own_copy(file_);
    if (CFSGATE_TRY(identify_copy(file_, stamp, *record_)).generation != generation_ ||
        CFSGATE_TRY(stamp_database(file_)) != stamp) {
        return fail_changed(file_);
    }
    stamp_ = stamp;
    if (!copy) {
        const Errno code = copy.error().code;
        if (code == Errno::NotSupported) return fail_replaced(file_);
        // Nobody has written to it, so the disk has damaged it.
        if (code != Errno::Busy && record_->find(stamp) != nullptr) return Found::Obsolete;
        return tl::unexpected(copy.error());
    }
    // While a reader keeps the WAL index alive, SQLite ignores a commit that never reached the index.
    const CopyGenerations recorded = record_->generations.value();
    if (recorded.contains(copy->generation)) generation_ = copy->generation;
    if (record_->extracted != 0 && record_->extracted == digest_of_edits(*copy)) {
        return load_extracted();
    }
    rows_ = CopiedRows(*copy);
    // A generation in the WAL may not be durable. The record keeps both until checkpoint() flushes.
    const bool is_ahead = recorded.current != generation_;
    const bool is_outdated = is_ahead || rows_.was_modified() || record_->find(stamp) == nullptr;
    if (is_outdated && !(is_ahead && has_wal())) {
        CFSGATE_TRY(flush_generation());
        CFSGATE_TRY(save_record(false));
    }
    if (!is_noted_written_) CFSGATE_TRY(note_config_db_written(directory_, store_id_));
    is_noted_written_ = true;
    return Found::Reloaded;
}

/// A start has queued all edits in the file, so rewrite() may supersede it, even after a VACUUM.
Result<ConfigDbCopy::Found> ConfigDbCopy::load_extracted() {
    if (record_->find(stamp_.value()) == nullptr) {
        ConfigDbRecord record = *record_;
        record.known = CFSGATE_TRY(known_lines(file_, *stamp_));
        if (record.known.empty()) return fail_changed(file_);
        CFSGATE_TRY(save(std::move(record)));
    }
    return Found::Obsolete;
}

Status ConfigDbCopy::rewrite(const TreeHead& head, const RowSource& entries,
                             std::string_view lineage, const std::string& time) {
    const NewDatabase fresh(file_ + kNewDatabaseSuffix);
    ConfigDbRecord record;
    record.generations = CopyGenerations{random_generation(), random_generation()};
    CFSGATE_TRY(fresh.create());
    CFSGATE_TRY(
        write_whole_copy(fresh.path(), head, entries, lineage, record.generations->current));
    CFSGATE_TRY(backdate(fresh.path()));
    CFSGATE_TRY(fresh.sync());
    const DatabaseStamp written = CFSGATE_TRY(stamp_existing(fresh.path()));
    record.known = CFSGATE_TRY(known_lines(fresh.path(), written));

    // A crash on either side of the rename must leave a file that the record knows.
    ConfigDbRecord both = record;
    const auto old = CFSGATE_TRY(stamp_database(file_));
    bool is_disposable = false;
    if (old) {
        const auto known = CFSGATE_TRY(record_->find(*old, file_));
        if (!known) return fail_replaced(file_);
        is_disposable = known->is_copy;
        both.known.push_back({old->closed_fingerprint(), known->digest, is_disposable});
        both.known.push_back({old->fingerprint(), known->digest, is_disposable});
        if (generation_ != 0) {
            CFSGATE_TRY(flush_generation());
            both.generations = CopyGenerations{generation_, record.generations->current};
            both.extracted = record_->extracted;
        }
    }
    CFSGATE_TRY(save(std::move(both)));
    if (CFSGATE_TRY(stamp_database(file_)) != old) return fail_changed(file_);
    stamp_.reset();
    pinned_ = UniqueFd();
    is_noted_written_ = false;
    CFSGATE_TRY(make_way_for_copy(directory_, old, is_disposable, time));
    CFSGATE_TRY(fresh.rename_to(file_));
    pinned_ = pin_file(file_);
    CFSGATE_TRY(save(std::move(record)));
    CFSGATE_TRY(note_config_db_written(directory_, store_id_));
    is_noted_written_ = true;
    return {};
}

Status ConfigDbCopy::check_untouched(bool including_wal) const {
    const DatabaseStamp now = CFSGATE_TRY(stamp_existing(file_));
    const bool is_same = stamp_ && (including_wal ? now == *stamp_ : now.file == stamp_->file);
    return is_same && is_pinned_file() ? Status() : fail_changed(file_);
}

Status ConfigDbCopy::checkpoint() {
    CFSGATE_TRY(check_untouched(true));
    CopyWriter writer = CFSGATE_TRY(CopyWriter::open(file_));
    const std::int64_t data_version = CFSGATE_TRY(writer.data_version());
    CFSGATE_TRY(check_untouched(true));
    return finish_write(std::move(writer), data_version);
}

Status ConfigDbCopy::write(const CopyUpdate& update, Scrub scrub) {
    if (rows_.overlaps_edits(update)) return fail_overlap(file_);
    if (!is_record_durable_ || record_->generations.value().current != generation_) {
        CFSGATE_TRY(flush_generation());
        CFSGATE_TRY(save_record(false));
    }
    CFSGATE_TRY(check_untouched(true));
    CopyWriter writer = CFSGATE_TRY(CopyWriter::open(file_));
    CFSGATE_TRY(writer.begin());
    const std::int64_t data_version = CFSGATE_TRY(writer.data_version());
    Status written = commit(writer, update);
    if (written && scrub == Scrub::Yes) written = writer.vacuum();
    if (written) return finish_write(std::move(writer), data_version);
    if (written.error().code != Errno::Exists) stamp_.reset();  // the outcome is unknown
    return written;
}

Status ConfigDbCopy::commit(CopyWriter& writer, const CopyUpdate& update) {
    const std::uint32_t next = record_->generations.value().next;
    CFSGATE_TRY(check_untouched(true));
    CFSGATE_TRY(writer.write_rows(update.head, update.changed, update.removed));
    CFSGATE_TRY(writer.set_lineage(update.head, update.lineage));
    CFSGATE_TRY(writer.set_generation(next, generation_));
    if (rows_.has_edits()) {
        const Status valid = writer.validate();
        if (!valid && valid.error().code == Errno::Corrupt) return fail_overlap(file_);
        CFSGATE_TRY(Status(valid));
    }
    CFSGATE_TRY(check_untouched(false));
    CFSGATE_TRY(writer.commit());
    generation_ = next;
    rows_.apply(update);
    return {};
}

/// Checkpoints, then records the result. `data_version`: from when the file last matched `rows_`.
Status ConfigDbCopy::finish_write(CopyWriter writer, std::int64_t data_version) {
    // cp ignores SQLite's locks. Flushing first keeps the last check close to the first page write.
    Status moved = sync_path(file_ + "-wal");
    if (moved && record_->generations.value().current != generation_) {
        // The new generation is durable. If a step below fails, refresh() retires the previous one.
        unsaved_record_.emplace().generations = CopyGenerations{generation_, random_generation()};
    }
    if (moved) moved = check_untouched(false);
    stamp_.reset();
    CFSGATE_TRY(Status(moved));
    moved = writer.checkpoint();
    if (moved) {
        CFSGATE_TRY(backdate(file_));
        // If a power failure brought the WAL back, it would also apply to a restored previous copy.
        CFSGATE_TRY(sync_path(file_ + "-wal"));
    }
    const DatabaseStamp stamp = CFSGATE_TRY(stamp_existing(file_));
    const bool was_alone = CFSGATE_TRY(writer.data_version()) == data_version;
    {
        // Its destructor closes the database.
        const CopyWriter closed = std::move(writer);
    }
    ConfigDbRecord unblocked = *record_;
    unblocked.generations = CopyGenerations{generation_, generation_};
    if (was_alone && CFSGATE_TRY(identify_copy(file_, stamp, unblocked)).generation != 0) {
        stamp_ = stamp;
    }
    CFSGATE_TRY(save_record(!moved && moved.error().code == Errno::Busy));
    return moved;
}

/// Must precede a record that retires the previous generation, to which a power failure could
/// otherwise return the file. Requires that no connection is open.
Status ConfigDbCopy::flush_generation() const {
    if (record_->generations.value().current == generation_) return {};
    if (has_wal()) CFSGATE_TRY(sync_path(file_ + "-wal"));
    return sync_path(file_);
}

Status ConfigDbCopy::save_record(bool is_blocked) {
    const CopyGenerations old = record_->generations.value();
    ConfigDbRecord record;
    // Each process announces its own next generation, because an archive can bring back the old
    // announcement after it was used. A WAL may still contain that generation, though.
    const bool keeps_next = old.current == generation_ && (is_record_durable_ || has_wal());
    record.generations = CopyGenerations{generation_, keeps_next ? old.next : random_generation()};
    if (is_blocked && stamp_) note_blocked_checkpoint(*record.generations, *stamp_);
    if (stamp_ && !rows_.was_modified()) {
        const bool is_listed = record_->find(*stamp_) != nullptr;
        // A digest would cost more than the update, and the generation identifies a touched copy.
        record.known = is_listed ? record_->known : known_lines(*stamp_, "");
    }
    if (is_record_durable_ && record.encode() == record_->encode()) return {};
    unsaved_record_ = record;
    return save(std::move(record));
}

/// After a failure the file may hold either record. Both name the present generation, and write()
/// saves again before it uses the next one.
Status ConfigDbCopy::save(ConfigDbRecord record) {
    is_record_durable_ = false;
    CFSGATE_TRY(write_config_db_record(directory_, record));
    record_ = std::move(record);
    unsaved_record_.reset();
    is_record_durable_ = true;
    return {};
}

Status ConfigDbCopy::release() {
    if (!exists(directory_ + "/" + kConfigDbRecordName)) CFSGATE_TRY(save(*record_));
    if (!exists(file_ + "-wal") || !check_untouched(true)) return {};
    return CFSGATE_TRY(CopyWriter::open(file_)).delete_wal_on_close();
}

}  // namespace cfsgate::store
