// SPDX-License-Identifier: Apache-2.0
// The daemon's options: command line, then configuration file, then defaults.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "gateway/daemon/exit_codes.h"
#include "gateway/daemon/handover/mount_type.h"
#include "gateway/daemon/startup/startup_options.h"
#include "gateway/file_system/file_system.h"
#include "gateway/nfs/service.h"
#include "gateway/p9/service.h"
#include "replication/cluster_sequencer.h"
#include "store/base/default_paths.h"
#include "store/base/early_exit.h"
#include "store/model/limits.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Auto is on if systemd has connected the daemon to its journal.
enum class AuditLogUse : std::uint8_t { Auto, On, Off };

struct Options {
    std::string identity = "cfsgated";  ///< in the system log; "pmxcfs" when started by that name
    bool local = false;
    /// If set, the start fails with this text where the store would select cluster mode.
    std::string cluster_mode_error;
    bool foreground = false;
    bool debug = false;
    std::string mount_point = default_paths::kMountPoint;
    MountType mount_type = MountType::Fuse;
    std::string state_directory = default_paths::kState;
    std::string run_directory = default_paths::kRun;
    std::string pid_file = default_paths::kPidFile;
    std::string control = default_paths::kControl;
    std::string corosync_conf = default_paths::kCorosyncConf;
    std::string node_name;  ///< empty: the machine's
    store::Durability durability = store::Durability::Durable;
    replication::Ack ack = replication::Ack::Auto;
    ChmodPolicy chmod_policy = ChmodPolicy::Strict;
    std::uint32_t history_days = 30;
    std::uint64_t history_mib = 256;
    bool history_mib_configured = false;
    std::vector<std::string> history_ignore;
    std::vector<std::string> export_show;
    AuditLogUse audit_log = AuditLogUse::Auto;
    std::uint64_t tree_bytes_max = limits::kTreeBytesMax;
    std::uint64_t entries_max = limits::kEntriesMax;
    std::chrono::seconds deadline{30};
    store::StartupChoice use = store::StartupChoice::None;
    ConfigDbUse config_db = ConfigDbUse::Import;
    std::chrono::seconds config_db_age{3600};  ///< of the copy, at most
    bool take_over = false;                    ///< the place of the daemon that runs
    bool unmount_dead = false;                 ///< only take away the mount of a daemon that died
    bool refuse_nfs = false;                   ///< only fail the calls of local NFS mounts
    bool check_start = false;                  ///< only say whether a start would succeed
    /// Not empty: follow the pmxcfs of `state_directory` into a store there.
    std::string shadow_directory;
    NfsOptions nfs;
    P9Options p9;  ///< its socket is beside the control socket
    /// The name of the IPC service, empty for none. Only a tree at the usual place has one of itself:
    /// its clients look for that name and no other.
    std::string ipc = default_paths::kIpcService;
    std::string metrics_directory = default_paths::kMetrics;
    /// Prometheus is answered there: an address with a port, or the path of a UNIX socket. Empty: nowhere.
    std::string metrics_listen;
    std::vector<std::string> warnings;  ///< about the configuration file, to be logged at startup
    std::uint16_t invite_port = 8010;   ///< TCP; in a cluster, while an invitation holds
};

/// The part of the options that decides which data is served.
StartupOptions startup_options(const Options& options);

/// `arguments[0]` is the program's name; a basename of `pmxcfs` admits the original's options and --check-start alone.
/// The default configuration file may be missing; one named by --config must be there.
std::variant<Options, EarlyExit> parse_options(
    const std::vector<std::string>& arguments,
    const std::string& default_config = default_paths::kConfig);

}  // namespace cfsgate::gateway::daemon
