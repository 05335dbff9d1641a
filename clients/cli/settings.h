// SPDX-License-Identifier: Apache-2.0
// The settings that locate an instance: a configuration file, or the file that a daemon leaves in its
// state directory.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "store/base/result.h"

namespace cfsgate::clients {

inline constexpr Option kControlOption{.name = "control",
                                       .value = "PATH",
                                       .help = "control socket of the daemon",
                                       .initial = default_paths::kControl,
                                       .file_key = "control"};
inline constexpr Option kStateOption{.name = "state",
                                     .value = "DIR",
                                     .help = "state directory",
                                     .initial = default_paths::kState,
                                     .file_key = "state"};
inline constexpr Option kMountOption{.name = "mount",
                                     .value = "DIR",
                                     .help = "mount point",
                                     .initial = default_paths::kMountPoint,
                                     .file_key = "mount"};
inline constexpr Option kNfsServer{
    .name = "server", .value = "HOST", .help = "NFS server", .initial = "127.0.0.1"};
inline constexpr Option kNfsPort{
    .name = "port",
    .value = "PORT",
    .help = "TCP port for NFS and MOUNT; overrides nfs-port in cfsgate.conf",
    .initial = "2049",
    .max = 65535,
    .file_key = "nfs-port"};
inline constexpr Option kMailTo{.name = "mail-to",
                                .value = "ADDRESS",
                                .help = "recipient of mail about problems, or off",
                                .initial = "root",
                                .file_key = "mail-to"};
inline constexpr const char* kMailOff = "off";

struct Setting {
    std::vector<std::string> values;
    std::string origin = {};  ///< for errors: "FILE:LINE: KEY" or "--OPTION"
    Source source = Source::Default;
};
using Settings = std::map<std::string, Setting, std::less<>>;

/// Reads `file`, or the host's configuration file if `file` is empty. Only that one may be missing.
/// Unknown keys are left for the daemon to reject.
Result<Settings> configured_settings(const std::string& file);

/// What the last daemon in `directory` recorded. A copy of a state directory still has the record of
/// the original, so these settings can belong to another instance.
Result<Settings> recorded_settings(const std::string& directory);

/// `instance` is the value of --instance: a state directory, or the name of a configuration file.
Result<Settings> instance_settings(const std::string& instance);

/// The option's value in `settings`, or its default.
std::string setting_text(const Settings& settings, const Option& option);

}  // namespace cfsgate::clients
