// SPDX-License-Identifier: Apache-2.0
// Shared by the commands over NFS.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/cli/settings.h"
#include "clients/instance/control_client.h"
#include "clients/nfs/connection.h"
#include "store/base/json.h"

namespace cfsgate::clients {

inline constexpr Option kNfsExport{.name = "export",
                                   .value = "PATH",
                                   .help = "path of the export on the server",
                                   .initial = "/etc/pve"};
inline constexpr Option kNfsTimeout{.name = "timeout",
                                    .value = "SECONDS",
                                    .help = "response timeout, 1 to 3600",
                                    .initial = "30",
                                    .max = 3600};
/// The command's own ones and those above.
std::vector<Option> with_nfs_options(std::vector<Option> own);

NfsServer nfs_server(const Arguments& arguments);

/// A connection; or null after printing why not, with the exit code in `code`.
std::unique_ptr<NfsConnection> open_nfs(const Arguments& arguments, int& code);

/// Prints what failed. Returns the exit code.
int report_nfs(const Error& error);
int to_exit_code(const Status& status);

/// Operand `index` as a path inside the export; the root where it is missing.
std::string nfs_path(const Arguments& arguments, std::size_t index = 0);

nlohmann::json to_json(const NfsAttributes& attributes);
/// The target of a link; nothing if the link is gone again.
std::string target_of(NfsConnection& nfs, const std::string& path, const NfsAttributes& attributes);

}  // namespace cfsgate::clients
