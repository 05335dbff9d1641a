// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/leftover_files.h"

#include <sys/stat.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <utility>

#include "store/config_db/generation.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/record.h"

namespace cfsgate::store {
namespace {

/// An unpack restores a file's mtime, but cannot set its ctime. A write sets both to the same value.
struct PlacementTimes {
    std::pair<std::int64_t, std::int64_t> modified;
    std::pair<std::int64_t, std::int64_t> placed;
};

/// None for an empty file.
std::optional<PlacementTimes> placement_times(const std::string& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0 || info.st_size == 0) return {};
    return PlacementTimes{{info.st_mtim.tv_sec, info.st_mtim.tv_nsec},
                          {info.st_ctim.tv_sec, info.st_ctim.tv_nsec}};
}

/// `path` was written before the other file, but placed after it.
bool was_restored_after(const std::string& path, const PlacementTimes& other) {
    const auto times = placement_times(path);
    return times && times->modified < other.modified && times->placed > other.placed;
}

std::string record_beside(const std::string& file) {
    return std::filesystem::path(file).replace_filename(kConfigDbRecordName);
}

}  // namespace

bool has_leftover_wal(const std::string& database) {
    const auto wal = placement_times(database + "-wal");
    return wal && wal->placed == wal->modified && was_restored_after(database, *wal) &&
           was_restored_after(record_beside(database), *wal);
}

bool is_leftover_edits_file(const std::string& file) {
    const auto times = placement_times(file);
    return times && was_restored_after(record_beside(file), *times);
}

Status renew_next_generation(const std::string& directory, bool was_stopped_cleanly) {
    const std::string database = config_db_path(directory);
    const auto times = placement_times(record_beside(database));
    if (!times || (was_stopped_cleanly && times->placed == times->modified)) return {};
    ConfigDbRecord record = CFSGATE_TRY(read_config_db_record(directory));
    const auto stamp = CFSGATE_TRY(stamp_database(database));
    if (!record.generations || !stamp || stamp->wal_bytes > 0) return {};
    const CopyIdentity identity = CFSGATE_TRY(identify_copy(database, *stamp, record));
    if (identity.generation != record.generations->current) return {};
    record.generations->next = random_generation();
    // Locks wait for a restart. Each process flushes another announcement before it uses one.
    const bool was_unpacked = times->placed != times->modified;
    return write_config_db_record(directory, record, was_unpacked ? Flush::Yes : Flush::No);
}

}  // namespace cfsgate::store
