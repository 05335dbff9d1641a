// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>

#include "store/base/quoting.h"
#include "store/config_db/config_db.h"
#include "store/config_db/live_database.h"
#include "store/config_db/sqlite.h"
#include "store/config_db/tree_table.h"
#include "store/model/limits.h"
#include "store/model/name.h"
#include "store/model/tree_shape.h"

namespace cfsgate::store {
namespace {

using sqlite::text_of;

constexpr std::string_view kHeaderName = "__version__";

// In the order of kSelect.
enum Column : int { kInode, kParent, kVersion, kWriter, kMtime, kType, kName, kData };
constexpr std::array<const char*, 8> kColumnNames{"inode", "parent", "version", "writer",
                                                  "mtime", "type",   "name",    "data"};
std::string name_of(Column column) { return kColumnNames[static_cast<std::size_t>(column)]; }

constexpr const char* kSelect =
    "SELECT inode, parent, version, writer, mtime, type, name, data FROM tree";

constexpr std::size_t kListedMax = 20;
constexpr std::size_t kPrintedBytesMax = 80;

/// A row's name in quotes, escaped and shortened.
std::string quoted_name(std::string_view name) {
    const char* const end = name.size() > kPrintedBytesMax ? "...'" : "'";
    return "'" + printable(name.substr(0, kPrintedBytesMax)) + end;
}

std::string row_name(InodeNumber inode, std::string_view name) {
    return "inode " + std::to_string(inode.value()) + " " + quoted_name(name);
}

/// Collects the faults of a database, so that all of them can be repaired at once.
class Problems {
public:
    void add(std::string_view row, std::string_view why) {
        if (++count_ > kListedMax) return;
        if (!listed_.empty()) listed_.append("; ");
        listed_.append(row).append(": ").append(why);
    }

    /// Errors: Corrupt, with the first faults, if any was added.
    Status finish(const std::string& file) const {
        if (count_ == 0) return {};
        std::string detail = file + ": " + listed_;
        if (count_ > kListedMax) detail += "; and " + std::to_string(count_ - kListedMax) + " more";
        return fail(Errno::Corrupt, std::move(detail));
    }

private:
    std::string listed_;
    std::size_t count_ = 0;
};

/// Adds the faults of `tree` (tree_shape.h), as if its version were `head`.
void check_tree(const ConfigDb& tree, Version head, Problems& problems) {
    TreeShape shape;
    for (const Entry& entry : tree.entries) shape.add(entry.inode);
    for (const TreeFault& fault : shape.faults(head)) {
        // The reader has judged each row by itself already.
        if (fault.kind < TreeFault::Kind::Place && fault.kind != TreeFault::Kind::Number) continue;
        if (fault.is_inherited) continue;
        const Inode& inode = shape.inode(fault.entry);
        problems.add(row_name(inode.number, inode.name), fault.what);
    }
}

Status check_table(sqlite3* database, const std::string& file) {
    auto table = CFSGATE_TRY(sqlite::prepare(
        database, "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'tree'", file));
    if (!CFSGATE_TRY(sqlite::step(table.get(), file))) {
        return fail(Errno::Corrupt, file + ": table 'tree' does not exist");
    }
    std::vector<std::string> present;
    auto columns = CFSGATE_TRY(
        sqlite::prepare(database, "SELECT lower(name) FROM pragma_table_info('tree')", file));
    while (CFSGATE_TRY(sqlite::step(columns.get(), file))) {
        present.emplace_back(text_of(columns.get(), 0));
    }
    for (const char* name : kColumnNames) {
        if (std::find(present.begin(), present.end(), name) == present.end()) {
            return fail(Errno::Corrupt, file + ": table 'tree' has no column '" + name + "'");
        }
    }
    return {};
}

/// Damaged pages can hide rows without any error while reading.
Status check_pages(sqlite3* database, const std::string& file) {
    auto check = CFSGATE_TRY(sqlite::prepare(database, "PRAGMA quick_check(1)", file));
    if (!CFSGATE_TRY(sqlite::step(check.get(), file)) || text_of(check.get(), 0) != "ok") {
        return fail(Errno::Corrupt, file + ": corrupt: " + std::string(text_of(check.get(), 0)));
    }
    return {};
}

/// Reads one row. What is wrong with it goes to `problems`; a refused field then is as good as it
/// can be, so that the checks between the rows do not report the same thing again.
class RowReader {
public:
    RowReader(sqlite3_stmt* row, Problems& problems) : row_(row), problems_(problems) {}

    /// Nothing for a row whose inode is not a number.
    std::optional<Entry> read() {
        if (type_of(kInode) != SQLITE_INTEGER) {
            row_name_ = "a row named " + quoted_name(text_of(row_, kName));
            refuse("the inode is not an integer");
            return std::nullopt;
        }
        Entry entry;
        entry.inode.number = InodeNumber(take_u64(kInode));
        row_name_ = row_name(entry.inode.number, text_of(row_, kName));
        entry.inode.parent = InodeNumber(take_u64(kParent));
        entry.inode.version = Version(take_u64(kVersion));
        entry.inode.writer = NodeId(take_u32(kWriter));
        entry.inode.mtime = take_u32(kMtime);
        entry.inode.type = take_type();
        entry.inode.name = take_name();
        entry.content = take_content(entry.inode);
        entry.inode.size = static_cast<std::uint32_t>(entry.content.size());
        if (entry.inode.number == kRootInode) check_header(entry);
        return entry;
    }

private:
    void refuse(const std::string& why) { problems_.add(row_name_, why); }

    int type_of(Column column) const { return sqlite3_column_type(row_, column); }

    std::int64_t take_integer(Column column) {
        if (type_of(column) == SQLITE_INTEGER) return sqlite3_column_int64(row_, column);
        refuse(name_of(column) + " is not an integer");
        return 0;
    }

    /// The table holds the bit pattern of the unsigned number.
    std::uint64_t take_u64(Column column) {
        return static_cast<std::uint64_t>(take_integer(column));
    }

    std::uint32_t take_u32(Column column) {
        const auto value = take_integer(column);
        if (value < 0 || value > std::numeric_limits<std::uint32_t>::max()) {
            refuse(name_of(column) + " " + std::to_string(value) + " is out of range");
            return 0;
        }
        return static_cast<std::uint32_t>(value);
    }

    EntryType take_type() {
        const auto value = take_integer(kType);
        if (value == static_cast<int>(EntryType::File)) return EntryType::File;
        if (value != static_cast<int>(EntryType::Directory)) {
            refuse("type " + std::to_string(value) + " is neither 4 nor 8");
        }
        return EntryType::Directory;
    }

    std::string take_name() {
        const int type = type_of(kName);
        const auto name = text_of(row_, kName);
        if (type == SQLITE_NULL) {
            refuse("the name is NULL");
        } else if (type != SQLITE_TEXT) {
            refuse("the name is not text");
        } else if (const auto fault = find_name_fault(name)) {
            refuse("the name " + std::string(to_string(*fault)));
        }
        return std::string(name);
    }

    std::string take_content(const Inode& inode) {
        const int type = type_of(kData);
        // Text is what an edit by hand leaves; its bytes are the content all the same.
        if (type != SQLITE_NULL && type != SQLITE_BLOB && type != SQLITE_TEXT) {
            refuse("data is neither a blob nor NULL");
            return {};
        }
        const auto data = text_of(row_, kData);
        if (data.empty()) return {};
        // Not inode.type, which a wrong type has left as a directory.
        const bool is_directory =
            sqlite3_column_int64(row_, kType) == static_cast<int>(EntryType::Directory);
        if (inode.number != kRootInode && is_directory) {
            refuse("a directory has data");
            return {};
        }
        if (data.size() > limits::kFileBytesMax) {
            refuse(std::to_string(data.size()) + " bytes of data exceed the maximum file size");
            return {};
        }
        return std::string(data);
    }

    void check_header(const Entry& entry) {
        if (entry.inode.name != kHeaderName) {
            refuse("inode 0 must have the name " + std::string(kHeaderName));
        }
        if (entry.inode.parent != kRootInode) refuse("inode 0 must have parent 0");
        if (entry.inode.version == Version(0)) refuse("the root's version is 0");
        if (!entry.content.empty()) refuse("inode 0 has data");
    }

    sqlite3_stmt* row_;
    Problems& problems_;
    std::string row_name_;
};

void add_row(ConfigDb& tree, Entry entry, bool& has_header, Problems& problems) {
    if (entry.inode.number != kRootInode) {
        tree.entries.push_back(std::move(entry));
        return;
    }
    if (has_header) {
        problems.add(row_name(kRootInode, entry.inode.name), "duplicate inode");
    }
    has_header = true;
    tree.head = {entry.inode.version, entry.inode.writer, entry.inode.mtime};
}

Result<ConfigDb> read_rows(sqlite3* database, const std::string& file, Problems& problems) {
    ConfigDb tree;
    bool has_header = false;
    auto rows = CFSGATE_TRY(sqlite::prepare(database, kSelect, file));
    while (CFSGATE_TRY(sqlite::step(rows.get(), file))) {
        auto entry = RowReader(rows.get(), problems).read();
        if (entry) add_row(tree, *std::move(entry), has_header, problems);
    }
    std::stable_sort(tree.entries.begin(), tree.entries.end(), [](const Entry& a, const Entry& b) {
        return a.inode.number < b.inode.number;
    });
    return tree;
}

}  // namespace

Result<ConfigDb> read_tree_table(sqlite3* database, const std::string& file, RowNumbers numbers) {
    CFSGATE_TRY(check_table(database, file));
    Problems problems;
    auto tree = CFSGATE_TRY(read_rows(database, file, problems));
    const Version unlimited(std::numeric_limits<std::int64_t>::max());
    check_tree(tree, numbers == RowNumbers::Any ? unlimited : tree.head.version, problems);
    CFSGATE_TRY(problems.finish(file));
    CFSGATE_TRY(check_pages(database, file));
    return tree;
}

Result<std::vector<Entry>> read_tree_rows(sqlite3* database, const std::string& file,
                                          const std::set<InodeNumber>& numbers) {
    const std::string select = std::string(kSelect) + " WHERE inode = ?1";
    const auto row = CFSGATE_TRY(sqlite::prepare(database, select.c_str(), file));
    Problems problems;
    std::vector<Entry> entries;
    for (const InodeNumber number : numbers) {
        if (sqlite3_reset(row.get()) != SQLITE_OK ||
            sqlite3_bind_int64(row.get(), 1, static_cast<std::int64_t>(number.value())) !=
                SQLITE_OK) {
            return sqlite::fail_last(database, file);
        }
        if (!CFSGATE_TRY(sqlite::step(row.get(), file))) continue;
        if (auto entry = RowReader(row.get(), problems).read())
            entries.push_back(std::move(*entry));
    }
    CFSGATE_TRY(problems.finish(file));
    return entries;
}

Result<bool> has_corrupt_pages(const std::string& file, Wal wal) {
    const Status checked =
        read_database(file, wal, [&](sqlite3* database) { return check_pages(database, file); });
    if (!checked && checked.error().code != Errno::Corrupt) return tl::unexpected(checked.error());
    return !checked;
}

Result<ConfigDb> read_config_db(const std::string& file, Wal wal) {
    ConfigDb tree;
    CFSGATE_TRY(read_database(file, wal, [&](sqlite3* database) -> Status {
        tree = CFSGATE_TRY(read_tree_table(database, file, RowNumbers::UpToHead));
        return attach_lineage(database, file, tree);
    }));
    return tree;
}

}  // namespace cfsgate::store
