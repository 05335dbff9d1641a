// SPDX-License-Identifier: Apache-2.0
#include "store/live/create.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <ctime>

#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/lineage_copy.h"
#include "store/files/new_store.h"
#include "store/files/snapshot.h"
#include "store/files/snapshot_list.h"
#include "store/recovery/leftovers.h"

namespace cfsgate::store {
namespace {

Status make_files(const std::string& folder, const StoreOptions& options,
                  const StoreContent& content) {
    NewStore store;
    store.state.ids = {random_id(), random_id()};
    store.state.former = content.former_file_systems;
    store.state.from_empty = content.entries.empty() && content.head == TreeHead{};
    store.head = content.head;
    store.segment_bytes = options.segment_bytes;
    store.map_bytes = options.map_bytes;
    for (const auto& [name, bytes] : content.files) CFSGATE_TRY(replace_file(folder, name, bytes));
    CFSGATE_TRY(write_lineage_copy(
        folder, {store.state.ids.store, store.journal, store.head.version}, content.lineage));
    return make_store(folder, store, content.entries);
}

/// A file without an owner's number does not count.
Result<bool> has_files_of_another(const std::string& directory, std::uint64_t store_id) {
    for (const std::uint64_t number : CFSGATE_TRY(segment_numbers(directory))) {
        const auto header = read_segment_header(directory, number);
        if (header && header->store_id != store_id) return true;
    }
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(directory))) {
        const auto header = read_snapshot_header(directory + "/" + snapshot.file);
        if (header && header->store_id != store_id) return true;
    }
    return false;
}

/// Earlier versions made an import in the state directory itself, under the word "filling", and in the
/// presence of another store's files: those are no import's.
Status move_old_import_aside(const std::string& directory, const Logger& log) {
    const auto state = read_state_file(directory);
    if (!state || state->word != StateFile::Word::Filling) return {};
    if (CFSGATE_TRY(has_files_of_another(directory, state->ids.store))) return {};
    const std::string folder =
        directory + "/" +
        CFSGATE_TRY(free_name(directory, "store-" + folder_time(std::time(nullptr))));
    if (::mkdir(folder.c_str(), 0700) != 0) return fail_posix(errno, folder);
    // The state file is the last: until then the rest is found again.
    for (const std::string& name : CFSGATE_TRY(store_files(directory))) {
        const std::string from = directory + "/" + name;
        if (std::rename(from.c_str(), (folder + "/" + name).c_str()) != 0) {
            return fail_posix(errno, from + ": cannot move to " + folder);
        }
    }
    CFSGATE_TRY(sync_directory(folder));
    CFSGATE_TRY(sync_directory(directory));
    log->warn("interrupted import found in {}; its files were moved to {}", directory, folder);
    return {};
}

Result<LeftoverPlan> settle_files(const std::string& directory, const Logger& log) {
    if (const auto aside = CFSGATE_TRY(finish_exchange(directory))) {
        log->warn("completed an interrupted store replacement in {}{}", directory,
                  aside->empty() ? "" : "; the previous store is in " + *aside);
    }
    CFSGATE_TRY(move_old_import_aside(directory, log));
    LeftoverPlan leftovers = CFSGATE_TRY(inspect_leftovers(directory));
    if (leftovers.action == LeftoverAction::SetAside) {
        const std::string folder = CFSGATE_TRY(resolve_leftovers(directory, Keep::Archive));
        log->warn(
            "unpacked archive detected in {}: using its state; moved {} files that were not part "
            "of it to {}, which contains secrets",
            directory, leftovers.files.size(), folder);
    }
    return leftovers;
}

}  // namespace

Result<std::string> create_store(const StoreOptions& options, const StoreContent& content,
                                 const std::string& aside) {
    const std::string& directory = options.directory;
    const bool replaces = CFSGATE_TRY(has_store(directory));
    if (replaces && aside.empty()) {
        return fail(Errno::Exists, directory + " already contains a store");
    }
    Exchange exchange;
    exchange.aside = aside;
    if (replaces) exchange.out = CFSGATE_TRY(store_files(directory));
    exchange.out.insert(exchange.out.end(), content.also_aside.begin(), content.also_aside.end());
    const std::string folder = CFSGATE_TRY(begin_new_store(directory));
    const Status made = make_files(folder, options, content);
    auto done = made ? exchange_files(directory, exchange)
                     : Result<std::string>(tl::unexpected(made.error()));
    if (!done && !exchange_is_under_way(directory)) drop_new_store(directory);
    return done;
}

Status settle_directory(const std::string& directory, const Logger& log) {
    CFSGATE_TRY(settle_files(directory, log));
    return {};
}

Status settle_for_start(const std::string& directory, const Logger& log) {
    const LeftoverPlan leftovers = CFSGATE_TRY(settle_files(directory, log));
    if (leftovers.action != LeftoverAction::Refuse) return {};
    return tl::unexpected(leftover_refusal(directory, leftovers));
}

bool Store::exists(const std::string& directory) {
    const auto found = has_store(directory);
    // A directory that cannot be read is not taken for an empty one.
    return found ? *found : found.error().code != Errno::NotFound;
}

}  // namespace cfsgate::store
