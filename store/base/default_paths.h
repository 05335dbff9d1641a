// SPDX-License-Identifier: Apache-2.0
// The paths that hold unless an option or the configuration file says otherwise. The daemon and the
// command share them.
#pragma once

namespace cfsgate::default_paths {

inline constexpr const char* kConfig = "/etc/cfsgate/cfsgate.conf";
inline constexpr const char* kMountPoint = "/etc/pve";
inline constexpr const char* kState = "/var/lib/pve-cluster";
inline constexpr const char* kShadow = "/var/lib/cfsgate-shadow";
inline constexpr const char* kRun = "/run/pve-cluster";
inline constexpr const char* kPidFile = "/run/pve-cluster.pid";
inline constexpr const char* kControl = "/run/cfsgate/control";
inline constexpr const char* kCorosyncConf = "/etc/corosync/corosync.conf";
/// Defaults of the service that the management stack asks, and of its round-robin files.
inline constexpr const char* kIpcService = "pve2";
inline constexpr const char* kMetrics = "/var/lib/rrdcached/db";

}  // namespace cfsgate::default_paths
