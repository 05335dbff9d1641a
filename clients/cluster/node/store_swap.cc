// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/store_swap.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <functional>
#include <system_error>
#include <vector>

#include "clients/cluster/model/operations.h"
#include "clients/cluster/plans/separate_tree.h"
#include "clients/instance/offline_store.h"
#include "store/base/files.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/record.h"
#include "store/files/catalog.h"
#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/live/create.h"
#include "store/rescue/recover.h"
#include "store/store.h"

namespace cfsgate::clients {
namespace {

Result<std::vector<std::string>> state_files_with(const Arguments& arguments,
                                                  store::FileRole role) {
    return store::names_with_role(CFSGATE_TRY(store::list_state_directory(arguments.state)), role);
}

bool is_cluster_store(const std::string& name) { return name.starts_with(kClusterStorePrefix); }

/// Also clears the notices that point to it.
Status delete_set_aside(const std::string& directory, const std::string& name) {
    std::error_code error;
    std::filesystem::remove_all(directory + "/" + name, error);
    if (error) return fail_posix(error.value(), "cannot delete " + directory + "/" + name);
    for (const store::Notice& notice : CFSGATE_TRY(store::list_notices(directory))) {
        if (notice.location.ends_with("/" + name)) {
            CFSGATE_TRY(store::acknowledge_notice(directory, notice.id));
        }
    }
    return store::sync_directory(directory);
}

/// A store without any change need not be kept.
bool is_empty(const Arguments& arguments) {
    const OfflineTree offline = read_state(arguments);
    return offline.store && offline.store->is_well() && offline.store->tree.head() == TreeHead{};
}

Result<store::DirectoryLock> lock(const Arguments& arguments) {
    OfflineAccess access = lock_state(arguments);
    if (!access.lock) return fail(Errno::Busy, access.error.text);
    CFSGATE_TRY(store::settle_directory(arguments.state, null_logger()));
    return std::move(*access.lock);
}

/// The same files under another name: whatever stops this, they are where they were.
Status link_files(const std::string& from, const std::string& to) {
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(from, error)) {
        const std::string name = to + "/" + entry.path().filename().string();
        if (!entry.is_regular_file(error)) continue;
        if (::link(entry.path().c_str(), name.c_str()) != 0) return fail_posix(errno, name);
    }
    return error ? Status(fail_posix(error.value(), from)) : Status();
}

}  // namespace

Result<std::string> empty_store(const Arguments& arguments, const std::string& backup) {
    if (is_empty(arguments)) return std::string();
    const auto held = CFSGATE_TRY(lock(arguments));
    store::StoreOptions options;
    options.directory = arguments.state;
    store::StoreContent content;
    // Or the next start would take a config.db for newer than the empty store.
    content.files.push_back(CFSGATE_TRY(store::mark_of_config_db(arguments.state)));
    return store::create_store(options, content, backup);
}

Result<store::MemoryTree> read_own_tree(const Arguments& arguments) {
    // An earlier join may have been killed while it put an empty store in place.
    if (store::exchange_is_under_way(arguments.state)) CFSGATE_TRY(lock(arguments));
    OfflineTree offline = read_state(arguments);
    if (offline.error.code == kInUse) return fail(Errno::Busy, offline.error.text);
    const auto change = CFSGATE_TRY(store::survey_config_db(arguments.state)).change;
    if (change != store::ConfigDbChange::Missing && change != store::ConfigDbChange::None) {
        return fail(Errno::Invalid, store::config_db_path(arguments.state) +
                                        " has data that the daemon has not imported yet");
    }
    if (offline.store) return std::move(offline.store->tree);
    if (!store::Store::exists(arguments.state)) return store::MemoryTree();
    return fail(Errno::InputOutput, offline.error.text);
}

Result<std::string> separate_store(const Arguments& arguments, const std::string& node,
                                   const std::string& aside) {
    const auto held = CFSGATE_TRY(lock(arguments));
    store::Salvage found = CFSGATE_TRY(read_locked_state(arguments, held));
    store::Backup backup;
    backup.header.node = node;
    backup.header.file_system = found.state.ids.file_system;
    backup.header.former = found.state.former;
    backup.tree = std::move(found.tree);
    const std::time_t now = std::time(nullptr);
    separate_tree(backup.tree, node);
    store::RecoverOptions options;
    options.directory = arguments.state;
    options.aside = aside;
    options.time = static_cast<std::uint32_t>(now);
    // config.db has the cluster's keys too, so the standalone store starts without one.
    options.also_aside = CFSGATE_TRY(state_files_with(arguments, store::FileRole::Companion));
    store::ConfigDbRecord record;
    record.expects_none = true;
    options.files.emplace_back(store::kConfigDbRecordName, record.encode());
    return CFSGATE_TRY(store::recover(options, std::move(backup))).aside;
}

Status forget_stores(const Arguments& arguments) {
    auto names = CFSGATE_TRY(state_files_with(arguments, store::FileRole::SetAside));
    // The cluster's store is deleted last, because it tells the next call that this one was interrupted.
    std::ranges::stable_partition(names, std::not_fn(is_cluster_store));
    for (const std::string& name : names) CFSGATE_TRY(delete_set_aside(arguments.state, name));
    return {};
}

StateCopies find_state_copies(const Arguments& arguments) {
    StateCopies copies;
    // If the directory is unreadable, forget_stores() reports that.
    const auto items = store::list_state_directory(arguments.state);
    if (!items) return copies;
    for (const store::DirectoryItem& item : *items) {
        const std::string path = arguments.state + "/" + item.name;
        if (item.role == store::FileRole::OwnBackup) copies.own.push_back(path);
        if (item.role == store::FileRole::Unknown) copies.unknown.push_back(path);
        if (item.role == store::FileRole::SetAside && !is_cluster_store(item.name)) {
            copies.set_aside.push_back(path);
        }
    }
    if (exists(default_paths::kShadow)) copies.unknown.emplace_back(default_paths::kShadow);
    return copies;
}

bool has_left_store(const Arguments& arguments) {
    const auto names = state_files_with(arguments, store::FileRole::SetAside);
    return names && std::ranges::any_of(*names, is_cluster_store);
}

Status restore_store(const Arguments& arguments, const std::string& folder) {
    const std::string aside = "store-after-join-" + store::folder_time(std::time(nullptr));
    if (folder.empty()) {
        CFSGATE_TRY(empty_store(arguments, aside));
        return {};
    }
    const auto held = CFSGATE_TRY(lock(arguments));
    const std::string& directory = arguments.state;
    const std::string old = directory + "/" + folder;
    CFSGATE_TRY(link_files(old, CFSGATE_TRY(store::begin_new_store(directory))));
    store::Exchange exchange;
    exchange.out = CFSGATE_TRY(store::store_files(directory));
    // separate_store() has moved config.db and its record along with the store.
    if (is_cluster_store(folder) && exists(old + "/" + store::kConfigDbRecordName)) {
        for (auto& name : CFSGATE_TRY(state_files_with(arguments, store::FileRole::Companion))) {
            exchange.out.push_back(std::move(name));
        }
    }
    exchange.aside = aside;
    CFSGATE_TRY(store::exchange_files(directory, exchange));
    std::error_code error;
    std::filesystem::remove_all(old, error);
    return error ? Status(fail_posix(error.value(), old)) : Status();
}

}  // namespace cfsgate::clients
