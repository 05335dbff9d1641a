// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/store_component.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include <optional>
#include <utility>

#include "gateway/daemon/certificate_times.h"
#include "store/base/last_backup.h"
#include "store/files/disk_space.h"

namespace cfsgate::gateway::daemon {
namespace {

Result<responses::Tree> tree_part(const store::Store& store, const Options& options) {
    const auto view = CFSGATE_TRY(store.read());
    const store::Usage usage = view->usage();
    return responses::Tree{.version = view->head().version.value(),
                           .entries = usage.entries,
                           .entries_max = options.entries_max,
                           .bytes = usage.content_bytes,
                           .bytes_max = options.tree_bytes_max,
                           .checksum = {}};
}

bool is_in_memory(const std::string& directory) {
    struct statfs found{};
    return ::statfs(directory.c_str(), &found) == 0 &&
           (found.f_type == TMPFS_MAGIC || found.f_type == RAMFS_MAGIC);
}

responses::Store store_part(const store::Store& store, const Options& options) {
    // An idle daemon would not notice replaced files before its next write.
    const Status files = store.check_files();
    std::optional<std::string> failure = store.failure();
    if (!failure && !files) failure = files.error().detail;
    const bool durable = options.durability == store::Durability::Durable;
    const auto space = store::disk_space(options.state_directory);
    return {.directory = options.state_directory,
            .durability = durable ? responses::Durability::Durable : responses::Durability::Relaxed,
            .start = std::string(to_string(store.start_kind())),
            .failure = std::move(failure),
            .trouble = store.trouble(),
            .free_bytes = space ? std::optional(space->available) : std::nullopt,
            .capacity_bytes = space ? std::optional(space->capacity) : std::nullopt,
            .oldest_reader = store.oldest_reader(),
            .journal = store.journal_status(),
            .in_memory = is_in_memory(options.state_directory)};
}

/// Empty if no scheduled backup has been made.
std::optional<responses::Backup> backup_part(const std::string& state_directory) {
    struct stat info{};
    if (::stat((state_directory + "/" + kLastBackupFile).c_str(), &info) != 0) return {};
    return responses::Backup{.time = info.st_mtime};
}

}  // namespace

StoreComponent::StoreComponent(std::unique_ptr<Database> database, const Options& options,
                               std::string node_name, std::atomic<const char*>& phase, Logger log)
    : database_(std::move(database)),
      options_(options),
      node_name_(std::move(node_name)),
      phase_(phase),
      log_(std::move(log)) {}

void StoreComponent::stop() {
    const Status closed = database_->close([this](const char* phase) { phase_ = phase; });
    if (!closed) {
        log_->error("cannot close the store in {}: {}", options_.state_directory,
                    closed.error().detail);
    }
    database_.reset();
}

Status StoreComponent::report(responses::Status& status) const {
    store::Store& store = database_->store();
    status.tree = CFSGATE_TRY(tree_part(store, options_));
    status.store = store_part(store, options_);
    database_->report(status);
    mass_deletions_.settle(store, options_.state_directory, status.notices, log_);
    status.backup = backup_part(options_.state_directory);
    status.mass_removal = store.past().last_removal_burst();
    if (const auto view = store.read())
        status.certificates = read_certificate_times(**view, node_name_);
    return {};
}

}  // namespace cfsgate::gateway::daemon
