// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "store/base/temporary_file.h"
#include "store/base/unique_fd.h"
#include "store/config_db/config_db.h"
#include "store/config_db/copy_writer.h"
#include "store/config_db/sqlite.h"
#include "store/config_db/tree_table.h"

namespace cfsgate::store {
namespace {

constexpr mode_t kFileMode = 0600;

// To the letter what the original's table looks like in the file, blanks included.
constexpr const char* kCreateTable =
    "CREATE TABLE tree ("
    "  inode INTEGER PRIMARY KEY NOT NULL,"
    "  parent INTEGER NOT NULL CHECK(typeof(parent)=='integer'),"
    "  version INTEGER NOT NULL CHECK(typeof(version)=='integer'),"
    "  writer INTEGER NOT NULL CHECK(typeof(writer)=='integer'),"
    "  mtime INTEGER NOT NULL CHECK(typeof(mtime)=='integer'),"
    "  type INTEGER NOT NULL CHECK(typeof(type)=='integer'),"
    "  name TEXT NOT NULL,"
    "  data BLOB)";

constexpr const char* kInsert =
    "INSERT INTO tree (inode, parent, version, writer, mtime, type, name, data)"
    " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)";

tl::unexpected<Error> fail_file(int posix_errno, const std::string& what) {
    const Errno code = posix_errno == EEXIST                            ? Errno::Exists
                       : posix_errno == ENOSPC || posix_errno == EDQUOT ? Errno::NoSpace
                                                                        : Errno::InputOutput;
    return fail(code, fail_posix(posix_errno, what).value().detail);
}

/// SQLite would take a log that an older database left behind for one of ours and replay it.
Status check_absent(const std::string& file) {
    for (const char* suffix : {"", "-wal", "-journal"}) {
        struct stat status{};
        const std::string path = file + suffix;
        if (::lstat(path.c_str(), &status) == 0) return fail_file(EEXIST, path);
        if (errno != ENOENT) return fail_file(errno, path);
    }
    return {};
}

Status sync_directory_of(const std::string& file) {
    const std::string directory = parent_directory(file);
    const UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid() || ::fsync(fd.get()) != 0) return fail_file(errno, "cannot sync " + directory);
    return {};
}

Status insert_rows(sqlite3* database, const ConfigDb& tree, const std::string& what) {
    const auto insert = CFSGATE_TRY(sqlite::prepare(database, kInsert, what));
    CFSGATE_TRY(insert_row(insert.get(), header_row(tree.head), {}, what));
    for (const auto& [inode, content] : tree.entries) {
        if (inode.number != kRootInode) CFSGATE_TRY(insert_row(insert.get(), inode, content, what));
    }
    return {};
}

Status fill_database(const std::string& file, const ConfigDb& tree) {
    const std::string what = "cannot write " + file;
    const auto database = CFSGATE_TRY(sqlite::open(file, SQLITE_OPEN_READWRITE, what));
    // Nothing to roll back to: a half-written file is never published.
    CFSGATE_TRY(sqlite::execute(database.get(), "PRAGMA journal_mode = OFF", what));
    CFSGATE_TRY(sqlite::execute(database.get(), "BEGIN", what));
    CFSGATE_TRY(create_tree_table(database.get(), what));
    CFSGATE_TRY(tree.lineage.empty() ? insert_rows(database.get(), tree, what)
                                     : fill_copy_tables(database.get(), tree.head,
                                                        rows_of(tree.entries), tree.lineage, what));
    return sqlite::execute(database.get(), "COMMIT", what);
}

}  // namespace

Status create_tree_table(sqlite3* database, const std::string& what) {
    return sqlite::execute(database, kCreateTable, what);
}

Status insert_row(sqlite3_stmt* insert, const Inode& inode, std::string_view content,
                  const std::string& what) {
    return sqlite::run(insert, what, inode.number.value(), inode.parent.value(),
                       inode.version.value(), inode.writer.value(), inode.mtime, inode.type,
                       inode.name, sqlite::Blob{content});
}

Inode header_row(const TreeHead& head) {
    Inode header;
    header.version = head.version;
    header.writer = head.writer;
    header.mtime = head.mtime;
    header.name = "__version__";
    return header;
}

Status write_config_db(const std::string& file, const ConfigDb& tree) {
    CFSGATE_TRY(check_absent(file));
    std::string path = file + ".tmp-XXXXXX";
    const UniqueFd fd(::mkostemp(path.data(), O_CLOEXEC));
    if (!fd.valid()) return fail_file(errno, "cannot create " + path);
    TemporaryFile temporary(path);
    if (::fchmod(fd.get(), kFileMode) != 0) return fail_file(errno, path);
    CFSGATE_TRY(fill_database(path, tree));
    if (::fsync(fd.get()) != 0) return fail_file(errno, "cannot sync " + path);
    if (!temporary.rename_to(file, TemporaryFile::Existing::Keep))
        return fail_file(errno, "cannot create " + file);
    return sync_directory_of(file);
}

}  // namespace cfsgate::store
