// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/start_check.h"

#include <filesystem>
#include <system_error>

#include "gateway/daemon/startup/database_choice.h"
#include "gateway/daemon/startup/space_check.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/file_sum.h"
#include "store/model/corosync_conf.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

bool is_member(const StartupOptions& options) {
    return !options.local && has_cluster_configuration(options.corosync_conf);
}

/// For a start that would take the tree from config.db. The daemon that runs may hold SQLite's locks, so only
/// damage counts.
Status check_config_db(const std::string& directory) {
    const std::string file = store::config_db_path(directory);
    // From read_config_db() a page that the disk does not give looks like a lock.
    const auto every_byte = store::sum_file(file);
    if (!every_byte && every_byte.error().code != Errno::NotFound) {
        return tl::unexpected(every_byte.error());
    }
    const auto database = store::read_config_db(file);
    if (database || database.error().code != Errno::Corrupt) return {};
    return fail(Errno::Corrupt, database.error().detail +
                                    "; a running daemon may hold the only intact copy: copy the "
                                    "files from its mount before stopping it");
}

Status check_missing_config_db(const StartupOptions& options,
                               const std::function<bool()>& is_standalone) {
    const std::string& directory = options.store.directory;
    std::error_code error;
    if (std::filesystem::exists(store::config_db_path(directory), error)) return {};
    if (!is_member(options) || !is_standalone()) return {};
    return check_reason_for_no_config_db(directory);
}

/// A known one is a copy, which a start does not read.
Status check_kept_config_db(const StartupOptions& options,
                            const std::function<bool()>& is_standalone) {
    if (options.choice == DatabaseChoice::Store) return {};
    const std::string& directory = options.store.directory;
    if (options.choice == DatabaseChoice::Ask)
        CFSGATE_TRY(check_missing_config_db(options, is_standalone));
    const Status checked = check_config_db(directory);
    if (checked) return {};
    const auto state = CFSGATE_TRY(store::peek_at_config_db(directory));
    return state == store::ConfigDbState::Unknown ? checked : Status();
}

Status check_store(const StartupOptions& options, const std::function<bool()>& is_standalone) {
    const std::string& directory = options.store.directory;
    if (!store::Store::exists(directory)) return check_config_db(directory);
    CFSGATE_TRY(store::check_formats(directory));
    if (options.use == ConfigDbUse::Keep) return check_kept_config_db(options, is_standalone);
    const bool asks = options.choice == DatabaseChoice::Ask;
    if (asks && CFSGATE_TRY(store::peek_at_config_db(directory)) == store::ConfigDbState::Unknown) {
        return fail(Errno::Busy, store::config_db_path(directory) +
                                     " was modified externally and conflicts with the store; start "
                                     "once with --use=store or --use=config.db");
    }
    return {};
}

Result<bool> imports_config_db(const StartupOptions& options) {
    if (!store::Store::exists(options.store.directory)) return true;
    if (options.choice == DatabaseChoice::Store) return false;
    return CFSGATE_TRY(store::peek_at_config_db(options.store.directory)) ==
           store::ConfigDbState::Unknown;
}

}  // namespace

Result<std::string> check_startup(const StartupOptions& options,
                                  const std::function<bool()>& serves_standalone_tree) {
    CFSGATE_TRY(check_store(options, serves_standalone_tree));
    const bool imports = CFSGATE_TRY(imports_config_db(options));
    CFSGATE_TRY(check_start_space(options.store.directory, imports));
    return std::string();
}

}  // namespace cfsgate::gateway::daemon
