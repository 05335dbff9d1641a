// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/copy_writer.h"

#include <filesystem>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/edits.h"
#include "store/config_db/generation.h"
#include "store/config_db/tree_table.h"

namespace cfsgate::store {
namespace {

constexpr int kReaderPatienceMs = 10'000;
constexpr int kWriterPatienceMs = 100;
constexpr int kCheckpointPauseMs = 20;

/// Writes each row to both tables. The root's digest is the tree's version.
Status put_copy_rows(sqlite3* database, const TreeHead& head, const RowSource& entries,
                     const std::string& what) {
    const auto tree = CFSGATE_TRY(sqlite::prepare(
        database,
        "REPLACE INTO tree (inode, parent, version, writer, mtime, type, name, data)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
        what));
    const auto base = CFSGATE_TRY(
        sqlite::prepare(database, "REPLACE INTO cfsgate_base VALUES (?1, ?2, ?3, ?4, ?5)", what));
    const auto put = [&](const Inode& inode, std::string_view content,
                         std::uint64_t digest) -> Status {
        CFSGATE_TRY(insert_row(tree.get(), inode, content, what));
        return sqlite::run(base.get(), what, inode.number.value(), inode.parent.value(), inode.type,
                           inode.name, digest);
    };
    CFSGATE_TRY(put(header_row(head), {}, head.version.value()));
    return entries([&](const Inode& inode, std::string_view content) {
        return inode.number == kRootInode ? Status() : put(inode, content, short_digest(content));
    });
}

/// Older releases update the other tables and leave this one, so the row names its tree's head.
Status put_lineage_row(sqlite3* database, const TreeHead& head, std::string_view lineage,
                       const std::string& what) {
    if (lineage.empty())
        return sqlite::execute(database, "DROP TABLE IF EXISTS cfsgate_lineage", what);
    CFSGATE_TRY(sqlite::execute(
        database,
        "CREATE TABLE IF NOT EXISTS cfsgate_lineage (version INTEGER NOT NULL, writer INTEGER NOT "
        "NULL, mtime INTEGER NOT NULL, lineage BLOB NOT NULL); DELETE FROM cfsgate_lineage",
        what));
    const auto insert = CFSGATE_TRY(
        sqlite::prepare(database, "INSERT INTO cfsgate_lineage VALUES (?1, ?2, ?3, ?4)", what));
    return sqlite::run(insert.get(), what, head.version.value(), head.writer.value(), head.mtime,
                       sqlite::Blob{lineage});
}

std::string generation_pragmas(std::uint32_t generation, std::uint32_t predecessor) {
    return "PRAGMA user_version = " + std::to_string(generation) +
           "; PRAGMA application_id = " + std::to_string(predecessor);
}

/// `path` as a URI of SQLite; the characters with a meaning there are escaped.
std::string file_uri(const std::string& path, const char* query) {
    std::string uri = "file://";
    for (const char c : std::filesystem::absolute(path).string()) {
        switch (c) {
            case '%': uri += "%25"; break;
            case '?': uri += "%3f"; break;
            case '#': uri += "%23"; break;
            default: uri += c;
        }
    }
    return uri + query;
}

}  // namespace

/// Without a log, or with an empty WAL, "immutable" keeps SQLite from creating or changing files.
Result<sqlite::Database> open_own_copy(const std::string& file) {
    const auto stamp = CFSGATE_TRY(stamp_database(file));
    const bool has_wal = stamp && stamp->wal_bytes > 0;
    const auto uri = file_uri(file, has_wal || exists(file + "-journal") ? "" : "?immutable=1");
    auto database = CFSGATE_TRY(
        sqlite::open(uri, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, "cannot open " + file));
    sqlite3_db_config(database.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    sqlite3_busy_timeout(database.get(), kReaderPatienceMs);
    return database;
}

RowSource rows_of(const std::vector<Entry>& entries) {
    return [&entries](const RowSink& sink) -> Status {
        for (const Entry& entry : entries) CFSGATE_TRY(sink(entry.inode, entry.content));
        return {};
    };
}

Status fill_copy_tables(sqlite3* database, const TreeHead& head, const RowSource& entries,
                        std::string_view lineage, const std::string& what) {
    CFSGATE_TRY(sqlite::execute(
        database,
        "CREATE TABLE cfsgate_base (inode INTEGER PRIMARY KEY NOT NULL, parent INTEGER NOT "
        "NULL, type INTEGER NOT NULL, name TEXT NOT NULL, digest INTEGER NOT NULL)",
        what));
    CFSGATE_TRY(put_copy_rows(database, head, entries, what));
    return put_lineage_row(database, head, lineage, what);
}

Status write_whole_copy(const std::string& file, const TreeHead& head, const RowSource& entries,
                        std::string_view lineage, std::uint32_t generation) {
    const std::string what = "cannot write " + file;
    const auto database = CFSGATE_TRY(sqlite::open(file, SQLITE_OPEN_READWRITE, what));
    const auto run = [&](const std::string& sql) {
        return sqlite::execute(database.get(), sql.c_str(), what);
    };
    CFSGATE_TRY(run("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN"));
    CFSGATE_TRY(create_tree_table(database.get(), what));
    CFSGATE_TRY(fill_copy_tables(database.get(), head, entries, lineage, what));
    CFSGATE_TRY(run(generation_pragmas(generation, random_generation())));
    return run("COMMIT; PRAGMA journal_mode = WAL");
}

CopyWriter::CopyWriter(std::string file, sqlite::Database database)
    : file_(std::move(file)), what_("cannot write " + file_), database_(std::move(database)) {}

Result<CopyWriter> CopyWriter::open(const std::string& file) {
    auto database = CFSGATE_TRY(sqlite::open(file, SQLITE_OPEN_READWRITE, "cannot open " + file));
    // This also leaves the WAL and its index in place, so no file vanishes while tar runs.
    sqlite3_db_config(database.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    sqlite3_db_config(database.get(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
    sqlite3_wal_autocheckpoint(database.get(), 0);
    sqlite3_busy_timeout(database.get(), kWriterPatienceMs);
    return CopyWriter(file, std::move(database));
}

/// With synchronous = NORMAL the write lock is not held across a flush of the commit, so an
/// administrator's sqlite3, which does not wait for locks, rarely meets it.
Status CopyWriter::begin() {
    return execute(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON;"
        "PRAGMA temp_store = MEMORY; BEGIN IMMEDIATE");
}

Status CopyWriter::write_rows(const TreeHead& head, const std::vector<Entry>& changed,
                              const std::vector<InodeNumber>& removed) {
    for (const char* sql :
         {"DELETE FROM tree WHERE inode = ?1", "DELETE FROM cfsgate_base WHERE inode = ?1"}) {
        const auto statement = CFSGATE_TRY(sqlite::prepare(database_.get(), sql, what_));
        for (const InodeNumber number : removed) {
            CFSGATE_TRY(sqlite::run(statement.get(), what_, number.value()));
        }
    }
    return put_copy_rows(database_.get(), head, rows_of(changed), what_);
}

Status CopyWriter::set_lineage(const TreeHead& head, std::string_view lineage) {
    return put_lineage_row(database_.get(), head, lineage, what_);
}

Status CopyWriter::set_generation(std::uint32_t generation, std::uint32_t predecessor) {
    return execute(generation_pragmas(generation, predecessor).c_str());
}

Status CopyWriter::validate() {
    CFSGATE_TRY(read_tree_table(database_.get(), file_, RowNumbers::Any));
    return {};
}

Status CopyWriter::commit() { return execute("COMMIT"); }

Status CopyWriter::vacuum() { return execute("VACUUM"); }

/// The passive checkpoint does the writing and flushing, because it takes no write lock.
Status CopyWriter::checkpoint() {
    const auto run = [this](int mode) -> Result<bool> {
        int frames = 0;
        int moved = 0;
        const int code = sqlite3_wal_checkpoint_v2(database_.get(), "main", mode, &frames, &moved);
        if (code == SQLITE_BUSY) return false;
        if (code != SQLITE_OK) return sqlite::fail_last(database_.get(), what_);
        return frames == moved;
    };
    for (int waited = 0; waited < kWriterPatienceMs; waited += kCheckpointPauseMs) {
        if (CFSGATE_TRY(run(SQLITE_CHECKPOINT_PASSIVE))) {
            if (CFSGATE_TRY(run(SQLITE_CHECKPOINT_TRUNCATE))) return {};
            break;
        }
        sqlite3_sleep(kCheckpointPauseMs);
    }
    return fail(Errno::Busy, file_ + ": a reader in another program has an open transaction");
}

Result<std::int64_t> CopyWriter::data_version() {
    const auto pragma = CFSGATE_TRY(sqlite::prepare(database_.get(), "PRAGMA data_version", what_));
    CFSGATE_TRY(sqlite::step(pragma.get(), what_));
    return sqlite3_column_int64(pragma.get(), 0);
}

Status CopyWriter::delete_wal_on_close() {
    CFSGATE_TRY(data_version());  // opens the WAL
    sqlite3_db_config(database_.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0, nullptr);
    return {};
}

}  // namespace cfsgate::store
