// SPDX-License-Identifier: Apache-2.0
// Owners for what SQLite hands out.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

#include <sqlite3.h>

#include "store/base/result.h"
#include "store/config_db/shared_index.h"

namespace cfsgate::store::sqlite {

struct CloseDatabase {
    void operator()(sqlite3* database) const { sqlite3_close_v2(database); }
};
using Database = std::unique_ptr<sqlite3, CloseDatabase>;

struct FinalizeStatement {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using Statement = std::unique_ptr<sqlite3_stmt, FinalizeStatement>;

/// The last error of `database`: Corrupt for a damaged or foreign file, Busy, NoSpace, else InputOutput.
inline tl::unexpected<Error> fail_last(sqlite3* database, const std::string& what) {
    const std::string detail = what + ": " + sqlite3_errmsg(database);
    switch (sqlite3_errcode(database)) {
        case SQLITE_CORRUPT:
        case SQLITE_NOTADB: return fail(Errno::Corrupt, detail);
        case SQLITE_BUSY: return fail(Errno::Busy, detail);
        case SQLITE_FULL: return fail(Errno::NoSpace, detail);
        default: return fail(Errno::InputOutput, detail);
    }
}

/// Only for a file that this process has created, and for the daemon's own copy (copy_writer.h). A
/// connection to any other config.db can kill pmxcfs; use read_database() in live_database.h.
inline Result<Database> open(const std::string& name, int flags, const std::string& what) {
    reserve_space_for_mappings();
    sqlite3* raw = nullptr;
    const int code = sqlite3_open_v2(name.c_str(), &raw, flags, nullptr);
    Database database(raw);
    if (code != SQLITE_OK) return fail_last(database.get(), what);
    return database;
}

inline Result<Statement> prepare(sqlite3* database, const char* sql, const std::string& what) {
    sqlite3_stmt* raw = nullptr;
    if (sqlite3_prepare_v2(database, sql, -1, &raw, nullptr) != SQLITE_OK) {
        return fail_last(database, what);
    }
    return Statement(raw);
}

/// True: there is a row; false: there is none left.
inline Result<bool> step(sqlite3_stmt* statement, const std::string& what) {
    const int code = sqlite3_step(statement);
    if (code == SQLITE_ROW) return true;
    if (code == SQLITE_DONE) return false;
    return fail_last(sqlite3_db_handle(statement), what);
}

/// An empty one is stored as NULL.
struct Blob {
    std::string_view bytes;
};

/// SQLite does not copy the bytes. An unsigned number keeps its bit pattern.
template <class T>
void bind_value(sqlite3_stmt* statement, int index, const T& value) {
    if constexpr (std::is_same_v<T, Blob>) {
        const char* const bytes = value.bytes.empty() ? nullptr : value.bytes.data();
        sqlite3_bind_blob64(statement, index, bytes, value.bytes.size(), SQLITE_STATIC);
    } else if constexpr (std::is_same_v<T, std::string>) {
        sqlite3_bind_text64(statement, index, value.data(), value.size(), SQLITE_STATIC,
                            SQLITE_UTF8);
    } else {
        sqlite3_bind_int64(statement, index, static_cast<sqlite3_int64>(value));
    }
}

/// Runs a statement that returns no rows with these parameters, and resets it for the next run.
template <class... Values>
Status run(sqlite3_stmt* statement, const std::string& what, const Values&... values) {
    int index = 0;
    (bind_value(statement, ++index, values), ...);
    CFSGATE_TRY(step(statement, what));
    sqlite3_reset(statement);
    return {};
}

inline Status execute(sqlite3* database, const char* sql, const std::string& what) {
    if (sqlite3_exec(database, sql, nullptr, nullptr, nullptr) == SQLITE_OK) return {};
    return fail_last(database, what);
}

/// The bytes of a text or a blob.
inline std::string_view text_of(sqlite3_stmt* row, int column) {
    const void* bytes = sqlite3_column_type(row, column) == SQLITE_TEXT
                            ? static_cast<const void*>(sqlite3_column_text(row, column))
                            : sqlite3_column_blob(row, column);
    if (bytes == nullptr) return {};
    // Asked for last: the call before may have converted the text.
    const auto size = static_cast<std::size_t>(sqlite3_column_bytes(row, column));
    return {static_cast<const char*>(bytes), size};
}

}  // namespace cfsgate::store::sqlite
