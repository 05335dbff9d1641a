// SPDX-License-Identifier: Apache-2.0
// Writes the host files of a backup. No link below the target is followed, and a new file is
// accessible only to this process until it has its owner and mode.
#pragma once

#include <string>
#include <vector>

#include "clients/host/host_files.h"

namespace cfsgate::clients {

struct HostInstall {
    /// Prefixed to every path. Empty for the running host, where owners are matched by name; elsewhere
    /// they keep their numbers.
    std::string root;
    std::vector<std::string> paths;  ///< with everything below them; "" selects all files
    bool overwrite = false;
};

/// Returns the paths that it changed. Missing parent directories are created as the backup has them.
/// Errors, before anything is changed: NotFound for a path that the backup lacks, or an unknown owner;
/// Exists for an entry that differs, unless `overwrite` is set; NotDirectory and IsDirectory for an
/// entry that is in the way. After a system error, the call can be repeated.
Result<std::vector<std::string>> install_host_files(const HostFiles& host,
                                                    const HostInstall& install);

}  // namespace cfsgate::clients
