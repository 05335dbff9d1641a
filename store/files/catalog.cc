// SPDX-License-Identifier: Apache-2.0
#include "store/files/catalog.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "store/base/list_files.h"
#include "store/base/text.h"
#include "store/files/layout.h"

namespace cfsgate::store {
namespace {

struct CatalogEntry {
    /// N is a number, TIME a result of folder_time() and free_name(), FILE a file of the store, XXXXXX
    /// six characters, and NAME any text. Patterns are narrow, because a match permits deletion.
    std::string_view pattern;
    FileRole role;
    bool holds_secrets;
};

constexpr auto kCatalog = std::to_array<CatalogEntry>({
    {"state", FileRole::Store, false},
    {"tree.mdb", FileRole::Store, true},
    {"tree.mdb-lock", FileRole::Store, false},
    {"journal.N", FileRole::Store, true},
    {"spare.journal", FileRole::Store, false},
    {"saves.N", FileRole::Store, true},
    {"snapshot.N", FileRole::Store, true},
    {"named.NAME.snapshot.N", FileRole::Store, true},
    {"lost.snapshot.N", FileRole::Store, true},
    {"lost.old.snapshot.N", FileRole::Store, true},
    {"trial", FileRole::Store, false},
    {"authoritative", FileRole::Store, false},
    {"purged", FileRole::Store, false},
    {"fork.NAME", FileRole::Companion, false},
    {"ancestor", FileRole::Companion, false},
    {"config.db", FileRole::Companion, true},
    {"config.db.imported", FileRole::Companion, false},
    {"config-db.written", FileRole::Companion, false},
    {"config.db.pending-N-TIME", FileRole::Companion, true},
    {"cluster-operation.json", FileRole::Companion, true},
    {"new.FILE", FileRole::Companion, true},
    {"past.XXXXXX", FileRole::Companion, true},
    {"config.db.tmp-XXXXXX", FileRole::Companion, true},
    {"NAME.cfsgate-tmp", FileRole::Companion, true},
    {"config.db.replaced-TIME", FileRole::SetAside, true},
    {"config.db.edited-TIME", FileRole::SetAside, true},
    {"store-TIME", FileRole::SetAside, true},
    {"store-before-shadow", FileRole::SetAside, true},
    {"store-after-join-TIME", FileRole::SetAside, true},
    {"store-of-cluster-TIME", FileRole::SetAside, true},
    {"store-leftovers-TIME", FileRole::SetAside, true},
    {"damaged.FILE", FileRole::SetAside, true},
    {"damaged.TIME", FileRole::SetAside, true},
    {"repair.TIME", FileRole::SetAside, true},
    {"store-before-join-TIME", FileRole::OwnBackup, true},
    {"guests-that-join", FileRole::OwnBackup, true},
    {"backup", FileRole::OwnBackup, true},
    {"new.store", FileRole::Host, true},
    {"host-operation.json", FileRole::Host, true},
    {"cluster-leave-contact", FileRole::Host, false},
    {"lineage", FileRole::Host, false},
    {"lineage.copy", FileRole::Host, false},
    {"startup.choice", FileRole::Host, false},
    {"notice.NAME", FileRole::Host, false},
    {"reported.NAME", FileRole::Host, false},
    {".pmxcfs.lockfile", FileRole::Host, false},
    {"instance", FileRole::Host, false},
    {"starttime", FileRole::Host, false},
    {"audit-position", FileRole::Host, false},
    {"export-key", FileRole::Host, false},
    {"last-backup", FileRole::Host, false},
    {"backup-unfinished", FileRole::Host, false},
    {"forced-quorum", FileRole::Host, false},
    {"corosync.conf.written", FileRole::Host, false},
    {"nfs-lock-clients", FileRole::Host, false},
    {"shadow.json", FileRole::Host, false},
    {"spare.probe", FileRole::Host, false},
    {"state.tmp", FileRole::Host, false},
});

bool is_catalog_time(std::string_view text) {
    constexpr std::size_t kDateDigits = 8;
    constexpr std::size_t kTimeBytes = 15;
    if (text.size() < kTimeBytes || text[kDateDigits] != '-') return false;
    const std::string_view counter = text.substr(kTimeBytes);
    return is_digits(text.substr(0, kDateDigits)) &&
           is_digits(text.substr(kDateDigits + 1, kTimeBytes - kDateDigits - 1)) &&
           (counter.empty() || (counter[0] == '.' && is_digits(counter.substr(1))));
}

bool fits_placeholder(std::string_view placeholder, std::string_view text) {
    if (placeholder == "N") return is_digits(text);
    if (placeholder == "TIME") return is_catalog_time(text);
    if (placeholder == "FILE") return is_store_file(text);
    return placeholder == "NAME" || text.size() == placeholder.size();
}

// NOLINTNEXTLINE(misc-no-recursion): once for each placeholder, of which a pattern has at most two
bool fits_pattern(std::string_view pattern, std::string_view name) {
    constexpr std::string_view kCapitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    const std::size_t start = pattern.find_first_of(kCapitals);
    if (start == std::string_view::npos) return pattern == name;
    if (!name.starts_with(pattern.substr(0, start))) return false;
    const std::size_t end = std::min(pattern.find_first_not_of(kCapitals, start), pattern.size());
    name.remove_prefix(start);
    for (std::size_t length = 1; length <= name.size(); ++length) {
        if (fits_placeholder(pattern.substr(start, end - start), name.substr(0, length)) &&
            fits_pattern(pattern.substr(end), name.substr(length))) {
            return true;
        }
    }
    return false;
}

/// SQLite's logs have the role of their database.
std::string_view without_sqlite_suffix(std::string_view name) {
    if (!name.starts_with("config.db")) return name;
    for (const std::string_view suffix : {"-wal", "-shm", "-journal"}) {
        if (name.ends_with(suffix)) return name.substr(0, name.size() - suffix.size());
    }
    return name;
}

}  // namespace

DirectoryItem classify_state_file(std::string_view name) {
    for (const CatalogEntry& entry : kCatalog) {
        if (fits_pattern(entry.pattern, without_sqlite_suffix(name))) {
            return {std::string(name), entry.role, entry.holds_secrets};
        }
    }
    return {std::string(name)};
}

Result<std::vector<DirectoryItem>> list_state_directory(const std::string& directory) {
    std::vector<DirectoryItem> items;
    for (const std::string& name : CFSGATE_TRY(list_files(directory, ""))) {
        items.push_back(classify_state_file(name));
    }
    return items;
}

std::vector<std::string> names_with_role(const std::vector<DirectoryItem>& items, FileRole role) {
    std::vector<std::string> names;
    for (const DirectoryItem& item : items) {
        if (item.role == role) names.push_back(item.name);
    }
    return names;
}

}  // namespace cfsgate::store
