// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/live_database.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/deleted_wal.h"

namespace cfsgate::store {
namespace {

/// SQLite's default, which pmxcfs keeps. Until the WAL is this long, only closing writes the database.
constexpr std::uint64_t kAutoCheckpointFrames = 1000;

constexpr std::chrono::seconds kCopyPatience{10};
constexpr std::chrono::milliseconds kCopyRetryInterval{10};
/// Longer than a running pmxcfs takes to write a transaction.
constexpr std::chrono::milliseconds kCommitPatience{500};

tl::unexpected<Error> lost_track(const std::string& why) { return fail(Errno::Busy, why); }

/// Outside WAL mode, SQLite writes the database only while its journal has a header.
Result<bool> has_active_journal(const std::string& file) {
    const auto start = read_small_file(file + "-journal", 1);
    if (!start && start.error().code != Errno::NotFound) return tl::unexpected(start.error());
    return start && !start->empty() && start->front() != '\0';
}

/// Like SQLite, looks for the logs beside the target of a link.
std::string without_links(const std::string& file) {
    std::error_code error;
    if (!std::filesystem::is_symlink(file, error)) return file;
    const std::string target = std::filesystem::canonical(file, error);
    return error ? file : target;
}

}  // namespace

LiveDatabase::LiveDatabase(std::string file)
    : file_(std::move(file)), directory_(std::filesystem::path(file_).replace_filename(".")) {}

Result<std::unique_ptr<LiveDatabase>> LiveDatabase::attach(const std::string& file,
                                                           const AttachOptions& options) {
    std::unique_ptr<LiveDatabase> database(new LiveDatabase(without_links(file)));
    CFSGATE_TRY(database->open_database());
    CFSGATE_TRY(database->take_copy(options));
    return database;
}

Result<LiveDatabase::FileMark> LiveDatabase::mark_of(const std::string& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0) {
        if (errno == ENOENT || errno == ENOTDIR) return FileMark();
        return fail_posix(errno, path);
    }
    return FileMark{info.st_ino, info.st_size,
                    info.st_ctim.tv_sec * 1'000'000'000 + info.st_ctim.tv_nsec};
}

Result<std::optional<WalReader>> LiveDatabase::read_wal_header() const {
    if (!wal_descriptor_.valid()) return std::optional<WalReader>();
    return WalReader::open(read_at_descriptor(wal_descriptor_.get(), wal_file_));
}

Status LiveDatabase::open_database() {
    database_mark_ = CFSGATE_TRY(mark_of(file_));
    database_.reset(::open(file_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!database_.valid()) return fail_posix(errno == ENOTDIR ? ENOENT : errno, file_);
    struct stat info{};
    if (::fstat(database_.get(), &info) != 0) return fail_posix(errno, file_);
    if (!S_ISREG(info.st_mode)) return fail(Errno::Corrupt, file_ + ": not a regular file");
    directory_mark_ = CFSGATE_TRY(mark_of(directory_));
    return {};
}

Status LiveDatabase::open_wal(std::string path) {
    wal_file_ = std::move(path);
    wal_inode_ = CFSGATE_TRY(mark_of(wal_file_)).inode;
    wal_descriptor_.reset(::open(wal_file_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!wal_descriptor_.valid() && errno != ENOENT) return fail_posix(errno, wal_file_);
    return {};
}

/// The name comes first: a WAL that is deleted after the search has then lost the name that it had.
Status LiveDatabase::find_wal() {
    CFSGATE_TRY(open_wal(file_ + "-wal"));
    DeletedWal deleted = find_deleted_wal(file_, database_.get());
    if (deleted.path.empty()) {
        if (deleted.is_pmxcfs_hidden && !wal_descriptor_.valid()) wal_place_ = WalPlace::Unknown;
        return {};
    }
    wal_place_ = WalPlace::Deleted;
    CFSGATE_TRY(open_wal(std::move(deleted.path)));
    if (!wal_descriptor_.valid()) return lost_track("the deleted WAL was closed");
    return {};
}

Status LiveDatabase::take_copy(const AttachOptions& options) {
    // SQLite discards the WAL of an empty file.
    if (options.wal == Wal::Apply && database_mark_.bytes > 0) CFSGATE_TRY(find_wal());
    // Checkpoints during the search do not affect the copy.
    const FileMark searched = CFSGATE_TRY(mark_of(file_));
    if (searched.inode == database_mark_.inode && wal_descriptor_.valid())
        database_mark_ = searched;
    const auto start = CFSGATE_TRY(read_wal_header());

    wal_ = start;
    copy_ = CFSGATE_TRY(PrivateCopy::create(file_, database_.get(), options.scratch));
    // A checkpoint may have put later pages into the copy, so states before the last can be unreadable.
    std::optional<std::uint64_t> resume_at;
    do {
        if (options.resume && copy_->head() == *options.resume)
            resume_at = wal_ ? wal_->frames() : 0;
    } while (wal_ && CFSGATE_TRY(copy_->advance(*wal_)));
    if (CFSGATE_TRY(has_active_journal(file_))) {
        return lost_track("its rollback journal has an unfinished transaction");
    }
    CFSGATE_TRY(check_wal_is_current());
    CFSGATE_TRY(check_database_file());
    has_resumed_ = resume_at.has_value();
    if (!wal_ || !resume_at || *resume_at == wal_->frames()) return {};

    wal_ = start;
    copy_.reset();
    copy_ = CFSGATE_TRY(PrivateCopy::create(file_, database_.get(), options.scratch));
    while (wal_->frames() < *resume_at) {
        if (!CFSGATE_TRY(copy_->advance(*wal_))) return lost_track("the WAL was reset");
    }
    return check_wal_is_current();
}

Status LiveDatabase::check_wal_is_current() const {
    if (CFSGATE_TRY(mark_of(wal_file_)).inode != wal_inode_) {
        return lost_track("the WAL was created or deleted");
    }
    const auto now = CFSGATE_TRY(read_wal_header());
    const bool is_same = now && wal_ ? now->is_same_generation(*wal_) : !now && !wal_;
    if (!is_same) return lost_track("the WAL was reset");
    return {};
}

/// Call it after reading the WAL to its end.
Status LiveDatabase::check_database_file() {
    const FileMark now = CFSGATE_TRY(mark_of(file_));
    if (now == database_mark_) return {};
    if (now.inode != database_mark_.inode) return lost_track("config.db was replaced or deleted");
    if (!wal_ || wal_->frames() < kAutoCheckpointFrames) {
        return lost_track("config.db was written outside an automatic checkpoint");
    }
    database_mark_ = now;
    return {};
}

Result<std::optional<std::set<InodeNumber>>> LiveDatabase::next() {
    // A WAL can be created and deleted between two calls, and still be in use.
    if (!wal_descriptor_.valid() && CFSGATE_TRY(mark_of(directory_)) != directory_mark_) {
        return lost_track("the WAL was created or deleted");
    }
    while (true) {
        // Looked at first: whatever was committed before a reset or a deletion is then read below.
        const bool is_current = check_wal_is_current().has_value();
        auto header = CFSGATE_TRY(read_wal_header());
        if (wal_) {
            auto rows = CFSGATE_TRY(copy_->advance_with_rows(*wal_));
            if (rows) return rows;
        }
        if (is_current) {
            CFSGATE_TRY(check_database_file());
            return std::optional<std::set<InodeNumber>>();
        }
        if (!wal_ || !header || !header->is_next_generation_of(*wal_)) {
            return lost_track("the WAL was created, deleted or reset more than once");
        }
        if (!CFSGATE_TRY(wal_->is_last_frame_intact())) {
            return lost_track("the WAL was overwritten before it was read");
        }
        wal_ = std::move(header);
        const FileMark checkpointed = CFSGATE_TRY(mark_of(file_));
        if (checkpointed.inode == database_mark_.inode) database_mark_ = checkpointed;
    }
}

Status read_database(const std::string& file, Wal wal, const DatabaseReader& reader) {
    const auto deadline = std::chrono::steady_clock::now() + kCopyPatience;
    while (true) {
        const auto database = LiveDatabase::attach(file, {.wal = wal});
        if (database) return (*database)->copy().read(reader);
        const Error& error = database.error();
        if (error.code == Errno::NotFound || error.code == Errno::Corrupt) {
            return tl::unexpected(error);
        }
        if (error.code != Errno::Busy) return fail(Errno::InputOutput, error.detail);
        if (std::chrono::steady_clock::now() > deadline) {
            // The journal of a killed writer stays until a writer rolls it back.
            const bool is_lasting = has_active_journal(without_links(file)).value_or(false);
            return fail(is_lasting ? Errno::InputOutput : Errno::Busy,
                        "cannot take a consistent copy of " + file + ": " + error.detail);
        }
        std::this_thread::sleep_for(kCopyRetryInterval);
    }
}

Result<std::optional<std::string>> check_copied_wal(const std::string& file) {
    using Note = std::optional<std::string>;
    const std::string wal = without_links(file) + "-wal";
    const UniqueFd fd(::open(wal.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!fd.valid() && errno != ENOENT) return fail_posix(errno, wal);
    if (!fd.valid() && wal != file + "-wal" && exists(file + "-wal")) {
        return fail(Errno::Invalid, file + " is a symbolic link, so its log must be " + wal +
                                        " instead of " + file + "-wal");
    }
    const ReadAt read = read_at_descriptor(fd.get(), wal);
    if (!fd.valid() || CFSGATE_TRY(read(0, 1)).empty()) {
        return Note(wal + " is missing or empty; if the database was copied while pmxcfs ran, it " +
                    "lacks the latest changes");
    }
    const auto intact = CFSGATE_TRY(WalReader::find_damage(read));
    if (!intact) return Note();
    if (has_running_writer(without_links(file))) {
        // A transaction in progress looks like damage, but damage stays where it is.
        std::this_thread::sleep_for(kCommitPatience);
        if (CFSGATE_TRY(WalReader::find_damage(read)) != intact) return Note();
    }
    return fail(Errno::Invalid,
                wal + " is corrupt or incomplete, so the database may lack many changes; copy " +
                    "both files again, or to use the state before the damage, truncate a copy " +
                    "of the log to " + std::to_string(*intact) +
                    " bytes and review it with diff --from: a file that was being written can be "
                    "empty or partial");
}

}  // namespace cfsgate::store
