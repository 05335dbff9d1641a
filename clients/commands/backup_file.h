// SPDX-License-Identifier: Apache-2.0
// Backups, for the commands that make and read them.
#pragma once

#include <string>

#include "clients/cli/arguments.h"
#include "clients/host/host_files.h"
#include "clients/instance/control_client.h"
#include "store/base/json.h"
#include "store/rescue/backup.h"

namespace cfsgate::clients {

inline constexpr Option kNodeOfBackup{.name = "node-name",
                                      .value = "NAME",
                                      .help = "node name to record if the daemon is not running",
                                      .file_key = "node-name"};
inline constexpr Option kBackupKey{
    .name = "key", .value = "FILE", .help = "private key for an encrypted backup"};
inline constexpr Option kIncludedPaths{.name = "include",
                                       .value = "PATH",
                                       .help = "also back up this file or directory of the host",
                                       .repeats = true,
                                       .file_key = "backup.include"};
inline constexpr Option kHostRoot{
    .name = "host-root", .value = "DIR", .help = "read the host files below DIR instead of /"};

/// The value of such an option as a prefix for absolute paths: empty for "/".
std::string host_root(const Arguments& arguments, const Option& option);

/// A backup in /etc/pve would be lost with it, and be part of the next backup.
Status require_outside_mount(const Arguments& arguments, const std::string& path);

/// Prints a warning for each file that a backup lacks. Returns kLost if there is one, else kOk.
int report_unreadable(const HostFiles& host);
/// Adds the fields "host_files", a count without directories, and "unreadable".
void describe_host_files(const HostFiles& host, nlohmann::json& answer);

nlohmann::json to_json(const store::BackupHeader& header);

/// A backup of the tree, from the daemon or, where there is none, from the files; and of the host files,
/// which `host` receives too. `body` has the bytes. Nothing is held any more when it returns: the place
/// that they go to may hang.
Answer take_backup(const Arguments& arguments, HostFiles& host);

/// Errors: those of store::read_backup(); Invalid where the key is missing or wrong.
Result<store::Backup> open_backup(const Arguments& arguments, const std::string& file);
/// Errors: Corrupt if the backed-up tree needs repairs.
Status require_consistent(const store::Backup& backup, const std::string& file);

}  // namespace cfsgate::clients
