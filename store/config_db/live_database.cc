// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/live_database.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace cfsgate::store {
namespace {

/// SQLite's default, which pmxcfs keeps. Until the WAL is this long, only closing writes the database.
constexpr std::uint64_t kAutoCheckpointFrames = 1000;

tl::unexpected<Error> lost_track(const std::string& why) { return fail(Errno::Busy, why); }

}  // namespace

LiveDatabase::LiveDatabase(std::string file, std::string copy)
    : file_(std::move(file)), wal_file_(file_ + "-wal"), copy_file_(std::move(copy)) {}

// If this fails, the next attach replaces the file.
LiveDatabase::~LiveDatabase() { ::unlink(copy_file_.c_str()); }

Result<std::unique_ptr<LiveDatabase>> LiveDatabase::attach(const std::string& file,
                                                           const std::string& copy,
                                                           const std::optional<TreeHead>& resume) {
    std::unique_ptr<LiveDatabase> database(new LiveDatabase(file, copy));
    CFSGATE_TRY(database->open(resume));
    return database;
}

Result<LiveDatabase::FileMark> LiveDatabase::mark_of(const std::string& path) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) {
        if (errno == ENOENT) return FileMark();
        return fail_posix(errno, path);
    }
    return FileMark{info.st_ino, info.st_size,
                    info.st_ctim.tv_sec * 1'000'000'000 + info.st_ctim.tv_nsec};
}

Result<std::optional<WalReader>> LiveDatabase::read_wal_header() const {
    if (!wal_descriptor_.valid()) return std::optional<WalReader>();
    return WalReader::open(read_at_descriptor(wal_descriptor_.get(), wal_file_));
}

Status LiveDatabase::open(const std::optional<TreeHead>& resume) {
    database_mark_ = CFSGATE_TRY(mark_of(file_));
    wal_inode_ = CFSGATE_TRY(mark_of(wal_file_)).inode;
    database_.reset(::open(file_.c_str(), O_RDONLY | O_CLOEXEC));
    if (!database_.valid()) return fail_posix(errno, file_);
    wal_descriptor_.reset(::open(wal_file_.c_str(), O_RDONLY | O_CLOEXEC));
    if (!wal_descriptor_.valid() && errno != ENOENT) return fail_posix(errno, wal_file_);
    const auto start = CFSGATE_TRY(read_wal_header());

    wal_ = start;
    copy_ = CFSGATE_TRY(PrivateCopy::create(copy_file_, database_.get()));
    // A checkpoint may have put later pages into the copy, so states before the last can be unreadable.
    std::optional<std::uint64_t> resume_at;
    do {
        if (resume && copy_->head() == *resume) resume_at = wal_ ? wal_->frames() : 0;
    } while (wal_ && CFSGATE_TRY(copy_->apply_next(*wal_)));
    CFSGATE_TRY(check_wal_is_current());
    CFSGATE_TRY(check_database_file());
    has_resumed_ = resume_at.has_value();
    if (!wal_ || !resume_at || *resume_at == wal_->frames()) return {};

    wal_ = start;
    copy_ = CFSGATE_TRY(PrivateCopy::create(copy_file_, database_.get()));
    while (wal_->frames() < *resume_at) {
        if (!CFSGATE_TRY(copy_->apply_next(*wal_))) return lost_track("the WAL was reset");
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
    while (true) {
        // Looked at first: whatever was committed before a reset or a deletion is then read below.
        const bool is_current = check_wal_is_current().has_value();
        auto header = CFSGATE_TRY(read_wal_header());
        if (wal_) {
            auto rows = CFSGATE_TRY(copy_->apply_next(*wal_));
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

}  // namespace cfsgate::store
