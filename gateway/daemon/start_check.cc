// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/start_check.h"

#include <chrono>
#include <filesystem>
#include <system_error>

#include "gateway/daemon/database_choice.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/space_check.h"
#include "gateway/daemon/succession.h"
#include "store/base/directories.h"
#include "store/base/mount_table.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/file_sum.h"
#include "store/model/corosync_conf.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

bool is_member(const Options& options) {
    return !options.local && has_cluster_configuration(options.corosync_conf);
}

Status check_node(const Options& options) {
    const std::string name = CFSGATE_TRY(find_node_name(options.node_name));
    CFSGATE_TRY(find_group(kTreeGroup));
    if (is_member(options)) CFSGATE_TRY(find_node_address(name));
    return {};
}

/// A start makes those that are missing, but for the state directory: without that the tree would be a new, empty one.
Status check_directories(const Options& options) {
    CFSGATE_TRY(check_only_root_writes(options.state_directory));
    for (const std::string& directory :
         {options.run_directory, std::filesystem::path(options.control).parent_path().string()}) {
        const Status checked = check_only_root_writes(directory);
        if (!checked && checked.error().code != Errno::NotFound) return checked;
    }
    return {};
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

/// The daemon that runs knows its tree best, also what is not in tree.mdb yet. False if it does not answer.
bool serves_tree_of_no_cluster(const Options& options) {
    constexpr std::chrono::seconds kForAnswer{5};
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, options.mount_point) : nullptr;
    if (mount == nullptr || !mount->is_fuse()) return false;
    const std::string file = options.mount_point + "/" + std::string(kCorosyncConfFile);
    return Prober().run(kProbeDirectory, file, kForAnswer) == Probe::Missing;
}

Status check_missing_config_db(const Options& options) {
    const std::string& directory = options.state_directory;
    std::error_code error;
    if (std::filesystem::exists(store::config_db_path(directory), error)) return {};
    if (!is_member(options) || !serves_tree_of_no_cluster(options)) return {};
    return check_reason_for_no_config_db(directory);
}

/// A known one is a copy, which a start does not read.
Status check_kept_config_db(const Options& options) {
    if (options.use == DatabaseChoice::Store) return {};
    const std::string& directory = options.state_directory;
    if (options.use == DatabaseChoice::Ask) CFSGATE_TRY(check_missing_config_db(options));
    const Status checked = check_config_db(directory);
    if (checked) return {};
    const auto state = CFSGATE_TRY(store::peek_at_config_db(directory));
    return state == store::ConfigDbState::Unknown ? checked : Status();
}

Status check_store(const Options& options) {
    const std::string& directory = options.state_directory;
    if (!store::Store::exists(directory)) return check_config_db(directory);
    CFSGATE_TRY(store::check_formats(directory));
    if (options.config_db == ConfigDbUse::Keep) return check_kept_config_db(options);
    const bool asks = options.use == DatabaseChoice::Ask;
    if (asks && CFSGATE_TRY(store::peek_at_config_db(directory)) == store::ConfigDbState::Unknown) {
        return fail(Errno::Busy, store::config_db_path(directory) +
                                     " was modified externally and conflicts with the store; start "
                                     "once with --use=store or --use=config.db");
    }
    return {};
}

Result<bool> imports_config_db(const Options& options) {
    if (!store::Store::exists(options.state_directory)) return true;
    if (options.use == DatabaseChoice::Store) return false;
    return CFSGATE_TRY(store::peek_at_config_db(options.state_directory)) ==
           store::ConfigDbState::Unknown;
}

}  // namespace

Status check_start(const Options& options) {
    CFSGATE_TRY(check_node(options));
    CFSGATE_TRY(check_directories(options));
    CFSGATE_TRY(check_store(options));
    const bool imports = CFSGATE_TRY(imports_config_db(options));
    CFSGATE_TRY(check_start_space(options.state_directory, imports));
    return check_mount_of_running(options.pid_file);
}

}  // namespace cfsgate::gateway::daemon
