// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/edits.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "store/config_db/copy_writer.h"
#include "store/config_db/live_database.h"
#include "store/config_db/new_database.h"
#include "store/config_db/tree_table.h"
#include "store/model/digest.h"
#include "store/model/path.h"

namespace cfsgate::store {
namespace {

using InodeTable = std::unordered_map<InodeNumber, const Inode*>;

template <class Rows>
InodeTable table_of_inodes(const Rows& rows) {
    InodeTable table;
    for (const auto& row : rows) table.emplace(row.inode.number, &row.inode);
    return table;
}

/// Empty if the parents do not lead to the root.
std::string path_in_table(const InodeTable& table, const Inode& inode) {
    std::string path = inode.name;
    std::size_t depth = 0;
    for (InodeNumber parent = inode.parent; parent != kRootInode; ++depth) {
        const auto found = table.find(parent);
        if (found == table.end() || depth == table.size()) return {};
        path = join_path(found->second->name, path);
        parent = found->second->parent;
    }
    return path;
}

Status read_base_table(sqlite3* database, const std::string& file, CopyContents& copy) {
    const auto unusable = fail(Errno::NotSupported, file + ": table 'cfsgate_base' was modified");
    const auto select = sqlite::prepare(
        database, "SELECT inode, parent, type, name, digest FROM cfsgate_base", file);
    if (!select && sqlite3_errcode(database) == SQLITE_ERROR) return unusable;
    if (!select) return tl::unexpected(select.error());
    sqlite3_stmt* const statement = select->get();
    const auto number = [&](int column) {
        return static_cast<std::uint64_t>(sqlite3_column_int64(statement, column));
    };
    while (CFSGATE_TRY(sqlite::step(statement, file))) {
        BaseRow row;
        row.inode.number = InodeNumber(number(0));
        row.inode.parent = InodeNumber(number(1));
        const bool is_directory = number(2) == static_cast<std::uint64_t>(EntryType::Directory);
        row.inode.type = is_directory ? EntryType::Directory : EntryType::File;
        row.inode.name = sqlite::text_of(statement, 3);
        row.digest = number(4);
        if (row.inode.number == kRootInode) {
            copy.base_version = Version(row.digest);
        } else {
            copy.base.push_back(std::move(row));
        }
    }
    if (copy.base_version == Version(0)) return unusable;
    std::ranges::sort(copy.base, {}, [](const BaseRow& row) { return row.inode.number.value(); });
    const InodeTable table = table_of_inodes(copy.base);
    for (BaseRow& row : copy.base) {
        row.path = path_in_table(table, row.inode);
        if (row.path.empty()) return unusable;
    }
    return {};
}

std::set<InodeNumber> edited_inodes(const std::vector<BaseRow>& rows, const ConfigDb& tree) {
    std::unordered_map<InodeNumber, const BaseRow*> unmatched;
    for (const BaseRow& row : rows) unmatched.emplace(row.inode.number, &row);
    std::set<InodeNumber> edited;
    for (const auto& [inode, content] : tree.entries) {
        const auto node = unmatched.extract(inode.number);
        const BaseRow* const base = node ? node.mapped() : nullptr;
        if (base == nullptr || base->inode.parent != inode.parent ||
            base->inode.name != inode.name || base->inode.type != inode.type ||
            base->digest != short_digest(content)) {
            edited.insert(inode.number);
        }
    }
    for (const auto& [number, row] : unmatched) edited.insert(number);
    return edited;
}

/// Empty if the table is missing or was written for another head.
Result<std::string> read_lineage_row(sqlite3* database, const std::string& file,
                                     const TreeHead& head) {
    const auto select = sqlite::prepare(
        database,
        "SELECT lineage FROM cfsgate_lineage WHERE version = ?1 AND writer = ?2 AND mtime = ?3",
        file);
    if (!select && sqlite3_errcode(database) == SQLITE_ERROR) return std::string();
    if (!select) return tl::unexpected(select.error());
    sqlite3_bind_int64(select->get(), 1, static_cast<std::int64_t>(head.version.value()));
    sqlite3_bind_int64(select->get(), 2, head.writer.value());
    sqlite3_bind_int64(select->get(), 3, head.mtime);
    if (!CFSGATE_TRY(sqlite::step(select->get(), file))) return std::string();
    return std::string(sqlite::text_of(select->get(), 0));
}

Result<CopyContents> read_copy_tables(sqlite3* database, const std::string& file) {
    CopyContents copy;
    // One transaction, so that all statements see the same state.
    CFSGATE_TRY(sqlite::execute(database, "BEGIN", file));
    copy.tree = CFSGATE_TRY(read_tree_table(database, file, RowNumbers::Any));
    const auto pragma = CFSGATE_TRY(sqlite::prepare(database, "PRAGMA user_version", file));
    CFSGATE_TRY(sqlite::step(pragma.get(), file));
    copy.generation = static_cast<std::uint32_t>(sqlite3_column_int(pragma.get(), 0));
    CFSGATE_TRY(read_base_table(database, file, copy));
    copy.edited = edited_inodes(copy.base, copy.tree);
    if (copy.edited.empty())
        copy.tree.lineage = CFSGATE_TRY(read_lineage_row(database, file, copy.tree.head));
    return copy;
}

}  // namespace

Status attach_lineage(sqlite3* database, const std::string& file, ConfigDb& tree) {
    std::string lineage = CFSGATE_TRY(read_lineage_row(database, file, tree.head));
    if (lineage.empty()) return {};
    CopyContents copy;
    if (const Status read = read_base_table(database, file, copy); !read)
        return read.error().code == Errno::NotSupported ? Status() : read;
    if (edited_inodes(copy.base, tree).empty()) tree.lineage = std::move(lineage);
    return {};
}

std::uint64_t short_digest(std::string_view content) {
    const Digest digest = Sha256::of(content);
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < sizeof value; ++i) value = (value << 8U) | digest.at(i);
    return value;
}

Result<CopyContents> read_copy(const std::string& file, Wal wal) {
    CopyContents copy;
    CFSGATE_TRY(read_database(file, wal, [&](sqlite3* database) -> Status {
        copy = CFSGATE_TRY(read_copy_tables(database, file));
        return {};
    }));
    return copy;
}

Result<CopyContents> read_own_copy(const std::string& file) {
    const auto database = CFSGATE_TRY(open_own_copy(file));
    return read_copy_tables(database.get(), file);
}

std::uint64_t digest_of_edits(const CopyContents& copy) {
    std::string text =
        std::to_string(copy.generation) + " " + std::to_string(copy.tree.head.version.value());
    for (const InodeNumber number : copy.edited) text += " " + std::to_string(number.value());
    for (const auto& [inode, content] : copy.tree.entries) {
        if (!copy.edited.contains(inode.number)) continue;
        for (const std::string& field : {std::to_string(inode.parent.value()), inode.name,
                                         std::to_string(static_cast<int>(inode.type)),
                                         std::to_string(short_digest(content))}) {
            text.append(1, '\0').append(field);
        }
    }
    return short_digest(text) | 1U;
}

Status save_copy(const std::string& file, const std::string& target) {
    NewDatabase saved(file + kNewDatabaseSuffix);
    CFSGATE_TRY(saved.create());
    CFSGATE_TRY(read_database(file, Wal::Apply, [&](sqlite3* database) -> Status {
        const std::string what = "cannot write " + saved.path();
        const auto vacuum = CFSGATE_TRY(sqlite::prepare(database, "VACUUM INTO ?1", what));
        return sqlite::run(vacuum.get(), what, saved.path());
    }));
    CFSGATE_TRY(saved.sync());
    return saved.rename_to(target);
}

}  // namespace cfsgate::store
