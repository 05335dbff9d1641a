// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/replace_tree.h"

#include <cstdint>
#include <ctime>
#include <utility>

#include "store/base/files.h"
#include "store/change/whole_tree.h"
#include "store/config_db/known_config_db.h"
#include "store/files/exchange.h"
#include "store/files/layout.h"
#include "store/files/lineage_copy.h"
#include "store/files/new_store.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/live/create.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

using store::Store;

/// NFS handles name an inode, which may be another file in the new tree.
Status begin_new_file_system(const std::string& directory) {
    store::StateFile state = CFSGATE_TRY(store::read_state_file(directory));
    state.ids.file_system = store::random_id();
    state.former.clear();
    return store::write_state_file(directory, state);
}

/// The same for every attempt to replace the same data, so a crash leaves one notice.
std::string replacement_id(const std::string& directory, const std::string& position) {
    constexpr std::size_t kDigits = 8;
    const auto state = store::read_state_file(directory);
    const std::string owner =
        state ? std::to_string(state->ids.store) : store::folder_time(std::time(nullptr));
    return to_hex(Sha256::of(owner + " " + position)).substr(0, kDigits);
}

Status keep_imported_lineage(const Store& store, const std::string& directory,
                             const std::string& lineage) {
    const std::uint64_t id = CFSGATE_TRY(store::read_state_file(directory)).ids.store;
    const auto view = CFSGATE_TRY(store.read());
    return store::write_lineage_copy(directory, {id, view->journal(), view->head().version},
                                     lineage);
}

}  // namespace

Status replace_store(const store::StoreOptions& options, const Replacement& replacement,
                     const Logger& log) {
    const std::string& directory = options.directory;
    store::StoreContent content;
    content.head = replacement.tree.head;
    content.entries = replacement.tree.entries;
    content.lineage = replacement.tree.lineage;
    // The record arrives with the new store, so a crash leaves both or neither.
    content.files.push_back(CFSGATE_TRY(store::mark_of_config_db(directory)));
    if (!Store::exists(directory)) {
        CFSGATE_TRY(store::create_store(options, content));
        return {};
    }
    const std::time_t now = std::time(nullptr);
    const std::string aside =
        CFSGATE_TRY(store::free_name(directory, "store-" + store::folder_time(now)));
    const store::Notice notice{.id = "store-" + replacement_id(directory, {}),
                               .kind = replacement.kind,
                               .time = now,
                               .location = directory + "/" + aside,
                               .message = replacement.message};
    CFSGATE_TRY(store::post_notice(directory, notice));
    const auto folder = store::create_store(options, content, aside);
    if (folder) {
        log->warn("previous store moved from {} to {}; it contains secrets", directory, *folder);
        return {};
    }
    // A store that is still in place was not set aside; a started exchange finishes at the next start.
    if (!store::exchange_is_under_way(directory) && !exists(notice.location)) {
        CFSGATE_TRY(store::acknowledge_notice(directory, notice.id));
    }
    return tl::unexpected(folder.error());
}

Result<std::unique_ptr<Store>> replace_tree(std::unique_ptr<Store> store,
                                            const store::StoreOptions& options,
                                            Replacement replacement, const Logger& log) {
    store::Takeover takeover = CFSGATE_TRY(store::takeover_of_whole_tree(
        *CFSGATE_TRY(store->read()), replacement.tree.head, std::move(replacement.tree.entries)));
    takeover.from = replacement.source;
    takeover.is_requested = true;
    if (CFSGATE_TRY(store->encoded_index()) == takeover.index) {
        log->info("import skipped: {} has the same content as the store", replacement.source);
        CFSGATE_TRY(keep_imported_lineage(*store, options.directory, replacement.tree.lineage));
        return store;
    }
    CFSGATE_TRY(store->close());
    store.reset();
    CFSGATE_TRY(begin_new_file_system(options.directory));
    store = CFSGATE_TRY(Store::open(options, log));

    const Version old_version = CFSGATE_TRY(store->read())->head().version;
    const std::string position = std::to_string(store->journal_status().appended.value());
    const std::string before = CFSGATE_TRY(store::snapshot_with_free_name(
        store->past(), "before-config-db-" + store::folder_time(std::time(nullptr))));
    if (!replacement.kind.empty()) {
        CFSGATE_TRY(store::post_notice(
            options.directory, {.id = "state-" + replacement_id(options.directory, position),
                                .kind = replacement.kind,
                                .time = std::time(nullptr),
                                .location = "@" + before,
                                .message = replacement.message}));
    }
    CFSGATE_TRY(store->sync(CFSGATE_TRY(store->take_over(takeover)).sequence));
    CFSGATE_TRY(keep_imported_lineage(*store, options.directory, replacement.tree.lineage));
    log->warn(
        "state replaced by {} (version {}); the previous state (version {}) is saved as snapshot "
        "{}. Compare with cfsgate diff @{}; restore files with cfsgate restore PATH@{}",
        replacement.source, replacement.tree.head.version.value(), old_version.value(), before,
        before, before);
    return store;
}

}  // namespace cfsgate::gateway::daemon
