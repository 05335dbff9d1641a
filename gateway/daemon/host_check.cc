// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/host_check.h"

#include <chrono>
#include <filesystem>

#include "gateway/daemon/handover/loopback_mount.h"
#include "gateway/daemon/handover/succession.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/startup/inspection.h"
#include "gateway/daemon/startup/space_check.h"
#include "gateway/daemon/startup/start_check.h"
#include "store/base/directories.h"
#include "store/base/mount_table.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::gateway::daemon {
namespace {

Status check_node(const Options& options) {
    const std::string name = CFSGATE_TRY(find_node_name(options.node_name));
    CFSGATE_TRY(find_group(kTreeGroup));
    if (!options.local && has_cluster_configuration(options.corosync_conf))
        CFSGATE_TRY(find_node_address(name));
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

/// The daemon that runs knows its tree best, also what is not in tree.mdb yet. False if it does not answer.
bool serves_tree_of_no_cluster(const Options& options) {
    constexpr std::chrono::seconds kForAnswer{5};
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, options.mount_point) : nullptr;
    if (mount == nullptr || !(mount->is_fuse() || is_loopback_mount(*mount))) return false;
    const std::string file = options.mount_point + "/" + std::string(kCorosyncConfFile);
    return Prober().list(file, kForAnswer) == Probe::Missing;
}

}  // namespace

Result<std::string> check_start(const Options& options) {
    CFSGATE_TRY(check_node(options));
    CFSGATE_TRY(check_directories(options));
    std::string decision = CFSGATE_TRY(check_startup(
        startup_options(options), [&] { return serves_tree_of_no_cluster(options); }));
    CFSGATE_TRY(check_mount_of_running(options.pid_file));
    return decision;
}

std::vector<std::string> find_switch_obstacles(const Options& options) {
    std::vector<std::string> found;
    for (const Status& checked : {check_node(options), check_directories(options),
                                  check_start_space(options.state_directory, true)}) {
        if (!checked) found.push_back(checked.error().detail);
    }
    return found;
}

}  // namespace cfsgate::gateway::daemon
