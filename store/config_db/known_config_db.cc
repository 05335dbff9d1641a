// SPDX-License-Identifier: Apache-2.0
#include "store/config_db/known_config_db.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "store/base/files.h"
#include "store/config_db/edits.h"
#include "store/config_db/generation.h"
#include "store/config_db/new_database.h"
#include "store/config_db/record.h"

namespace cfsgate::store {
namespace {

std::string written_marker_path(const std::string& directory) {
    return directory + "/config-db.written";
}

std::string written_marker_text(std::uint64_t store_id) {
    return "format 1\nstore " + std::to_string(store_id) + "\n";
}

Wal wal_use(const ConfigDbSurvey& survey) {
    return survey.has_stale_wal ? Wal::Ignore : Wal::Apply;
}

Result<ConfigDbChange> find_change_of_copy(const std::string& database, Wal wal,
                                           const ConfigDbRecord& record) {
    const auto copy = read_copy(database, wal);
    if (!copy && copy.error().code == Errno::Corrupt) {
        return CFSGATE_TRY(has_corrupt_pages(database, wal)) ? ConfigDbChange::Corrupt
                                                             : ConfigDbChange::Edited;
    }
    if (!copy && copy.error().code == Errno::NotSupported) return ConfigDbChange::Replaced;
    if (!copy) return tl::unexpected(copy.error());
    if (record.extracted != 0 && record.extracted == digest_of_edits(*copy))
        return ConfigDbChange::None;
    if (copy->tree.head.version != copy->base_version) return ConfigDbChange::Advanced;
    return copy->edited.empty() ? ConfigDbChange::None : ConfigDbChange::Edited;
}

/// A record that knows the present file only.
Result<ConfigDbRecord> record_of_present_file(const std::string& directory, bool is_copy) {
    const std::string database = config_db_path(directory);
    const auto stamp = CFSGATE_TRY(stamp_database(database));
    ConfigDbRecord record;
    record.expects_none = !stamp;
    if (!stamp) return record;
    // Size and time are enough for a file that the disk cannot read.
    record.known.push_back({stamp->fingerprint(), digest_database(database).value_or(""), is_copy});
    return record;
}

}  // namespace

std::string config_db_path(const std::string& directory) { return directory + "/config.db"; }

Result<ConfigDbSurvey> survey_config_db(const std::string& directory) {
    const std::string database = config_db_path(directory);
    const auto stamp = CFSGATE_TRY(stamp_database(database));
    if (!stamp) return ConfigDbSurvey{};
    const ConfigDbRecord record = CFSGATE_TRY(read_config_db_record(directory));
    const CopyIdentity identity = CFSGATE_TRY(identify_copy(database, *stamp, record));
    ConfigDbSurvey survey{.change = ConfigDbChange::None,
                          .is_current_copy = identity.generation != 0,
                          .was_extracted = record.extracted != 0,
                          .has_stale_wal = identity.has_stale_wal};
    if (!survey.is_current_copy) {
        if (!CFSGATE_TRY(record.find(*stamp, database))) survey.change = ConfigDbChange::Replaced;
    } else if (record.find(*stamp) == nullptr) {
        survey.change = CFSGATE_TRY(find_change_of_copy(database, wal_use(survey), record));
        survey.is_current_copy = survey.change != ConfigDbChange::Replaced;
    }
    return survey;
}

Result<ConfigDb> read_surveyed_config_db(const std::string& directory,
                                         const ConfigDbSurvey& survey) {
    const std::string database = config_db_path(directory);
    if (!survey.is_current_copy) return read_config_db(database, wal_use(survey));
    ConfigDb tree = CFSGATE_TRY(read_copy(database, wal_use(survey))).tree;
    const Version written = tree.head.version;
    // New entries take the next version as their inode, so it must be above every inserted row.
    for (const Entry& entry : tree.entries) {
        tree.head.version =
            std::max({tree.head.version, entry.inode.version, Version(entry.inode.number.value())});
    }
    if (tree.head.version != written) tree.lineage.clear();
    return tree;
}

Result<std::pair<std::string, std::string>> mark_of_config_db(const std::string& directory) {
    const ConfigDbRecord record = CFSGATE_TRY(record_of_present_file(directory, false));
    return std::pair(std::string(kConfigDbRecordName), record.encode());
}

Result<std::optional<std::pair<std::string, std::string>>> mark_that_keeps_config_db(
    const std::string& directory) {
    using Mark = std::optional<std::pair<std::string, std::string>>;
    const ConfigDbChange change = CFSGATE_TRY(survey_config_db(directory)).change;
    if (change == ConfigDbChange::Missing || change == ConfigDbChange::Replaced) return Mark();
    return Mark(CFSGATE_TRY(mark_of_config_db(directory)));
}

Status remember_config_db(const std::string& directory) {
    return write_config_db_record(directory, CFSGATE_TRY(record_of_present_file(directory, false)));
}

Status mark_as_known(const std::string& directory, const std::string& file) {
    std::error_code error;
    if (!std::filesystem::equivalent(config_db_path(directory), file, error)) return {};
    return remember_config_db(directory);
}

Status extract_config_db_edits(const std::string& directory, const std::string& target) {
    // Taken first, so that it cannot cover an edit that `target` lacks.
    ConfigDbRecord record = CFSGATE_TRY(record_of_present_file(directory, true));
    record.extracted = digest_of_edits(CFSGATE_TRY(read_copy(config_db_path(directory))));
    record.generations = CFSGATE_TRY(read_config_db_record(directory)).generations;
    CFSGATE_TRY(save_copy(config_db_path(directory), target));
    return write_config_db_record(directory, record);
}

std::string config_db_aside_name(const std::string& directory, const std::string& time) {
    const std::string first = "config.db.replaced-" + time;
    const std::string prefix = directory + "/";
    std::string name = first;
    for (int i = 1; exists(prefix + name) || exists(prefix + name + "-wal"); ++i) {
        name = first + "." + std::to_string(i);
    }
    return name;
}

Status put_config_db_aside(const std::string& directory, const std::string& name) {
    const std::string database = config_db_path(directory);
    const std::string target = directory + "/" + name;
    // The database first: without its log it would look like another one.
    for (const char* suffix : {"", "-wal", "-journal", "-shm"}) {
        const std::string from = database + suffix;
        if (std::rename(from.c_str(), (target + suffix).c_str()) != 0 && errno != ENOENT) {
            return fail_posix(errno, "cannot set aside " + from);
        }
    }
    return sync_path(directory);
}

Status note_config_db_written(const std::string& directory, std::uint64_t store_id) {
    if (CFSGATE_TRY(was_config_db_written(directory, store_id))) return {};
    return write_file_atomically(written_marker_path(directory), written_marker_text(store_id),
                                 0600, Flush::Yes);
}

Status forget_config_db_written(const std::string& directory) {
    const std::string path = written_marker_path(directory);
    if (::unlink(path.c_str()) == 0) return sync_path(directory);
    return errno == ENOENT ? Status() : fail_posix(errno, "cannot remove " + path);
}

Result<bool> was_config_db_written(const std::string& directory, std::uint64_t store_id) {
    const auto text = read_small_file(written_marker_path(directory));
    if (!text && text.error().code != Errno::NotFound) return tl::unexpected(text.error());
    return text && *text == written_marker_text(store_id);
}

}  // namespace cfsgate::store
