// SPDX-License-Identifier: Apache-2.0
// Backups, for the commands that make and read them.
#pragma once

#include <string>

#include "clients/cli/arguments.h"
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

nlohmann::json to_json(const store::BackupHeader& header);

/// The tree as a backup has it, from the daemon or, where there is none, from the files. `body` has the
/// bytes. Nothing is held any more when it returns: the place that they go to may hang.
Answer take_backup(const Arguments& arguments);

/// Errors: those of store::read_backup(); Invalid where the key is missing or wrong.
Result<store::Backup> open_backup(const Arguments& arguments, const std::string& file);

}  // namespace cfsgate::clients
