// SPDX-License-Identifier: Apache-2.0
// The option --from, which takes the place of a position. show and checkout read a backup or a copy of
// config.db. diff and restore also read a directory, whose hidden text only a daemon can supply.
#pragma once

#include <optional>

#include "clients/commands/backup_file.h"
#include "clients/history/plain_files.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {

inline constexpr Option kFromBackup{
    .name = "from",
    .value = "FILE",
    .help = "read a backup or a copy of config.db instead of a position"};
inline constexpr Option kFromSource{
    .name = "from",
    .value = "SOURCE",
    .help = "read a backup, a copy of config.db, or a directory such as a checkout"};
inline constexpr Option kForeignBackup{
    .name = "foreign", .help = "accept a backup of another cluster or installation"};

/// Also true for an empty value, which must not select the history instead.
bool has_from(const Arguments& arguments);
/// The only operand, with the position "backup". Errors: Invalid if there are two.
Result<PathAt> path_in_backup(const Arguments& arguments);

struct SourceTree {
    PlainFiles files;
    std::string label;  ///< for messages, such as "the directory"
    /// Only a backup has one. Any other source may be something else than a copy of /etc/pve.
    std::optional<store::BackupHeader> header = {};

    /// Whether it may lack credentials and empty directories.
    bool is_partial() const;
};

/// Reads a file, whose content decides its format. Errors: those of open_backup() and
/// read_config_db(); Corrupt if the tree is inconsistent; Invalid for an empty database.
Result<SourceTree> open_source(const Arguments& arguments);
/// Also reads a directory, with `wanted` as in read_plain_files(). Refuses a file from another
/// installation unless --foreign is given.
std::variant<SourceTree, AskError> open_own_source(const Arguments& arguments,
                                                   const std::optional<std::string>& wanted);

AnswerTo<requests::Show> show_in_backup(const Arguments& arguments, const requests::Show& request);
AnswerTo<requests::Diff> diff_with_backup(const Arguments& arguments,
                                          const requests::Diff& request);

}  // namespace cfsgate::clients
