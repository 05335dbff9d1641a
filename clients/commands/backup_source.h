// SPDX-License-Identifier: Apache-2.0
// A backup file in the place of a position: the option --from of show, diff, checkout and restore.
#pragma once

#include "clients/commands/backup_file.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {

inline constexpr Option kFromBackup{
    .name = "from", .value = "FILE", .help = "read the backup in FILE instead of a position"};
inline constexpr Option kForeignBackup{
    .name = "foreign", .help = "accept a backup of another cluster or installation"};

/// Also true for an empty value, which must not select the history instead.
bool has_from(const Arguments& arguments);
/// The only operand, with the position "backup". Errors: Invalid if there are two.
Result<PathAt> path_in_backup(const Arguments& arguments);

/// Without host files. Errors: those of open_backup(); Corrupt if the tree is inconsistent.
Result<store::Backup> open_source(const Arguments& arguments);

struct ComparedBackup {
    store::Backup backup;
    store::Backup current;  ///< the daemon's tree
};
/// The same, but refuses a backup of another installation unless --foreign is given.
std::variant<ComparedBackup, AskError> open_own_source(const Arguments& arguments);

AnswerTo<requests::Show> show_in_backup(const Arguments& arguments, const requests::Show& request);
AnswerTo<requests::Diff> diff_with_backup(const Arguments& arguments,
                                          const requests::Diff& request);

}  // namespace cfsgate::clients
