// SPDX-License-Identifier: Apache-2.0
// Compares a member's two copies of corosync.conf: corosync's own file and the one in /etc/pve.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/base/fields.h"
#include "store/base/result.h"

namespace cfsgate {

/// Part of the daemon's status, so it has no content of the files, which can hold the authkey.
struct ConfMismatch {
    std::string path;                  ///< of the local file
    std::optional<std::string> error;  ///< why the local file is unreadable
    std::uint64_t local_version = 0;   ///< 0: none
    std::uint64_t stored_version = 0;  ///< 0: none, so the daemon does not install that copy
    std::string local_cluster;
    std::string stored_cluster;
    bool is_stored_empty = false;  ///< or missing

    CFSGATE_FIELDS(path, error, local_version, stored_version, local_cluster, stored_cluster,
                   is_stored_empty);
};

/// Empty if the copies are identical and not empty. `local` is the result of reading `path`.
std::optional<ConfMismatch> find_conf_mismatch(const std::string& path,
                                               const Result<std::string>& local,
                                               std::string_view stored);

}  // namespace cfsgate
