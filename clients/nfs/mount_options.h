// SPDX-License-Identifier: Apache-2.0
// How the local export is mounted. docs/exports.md says why each option is there. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cfsgate::clients {

struct LocalExport {
    std::string address = "127.0.0.1";
    std::uint32_t port = 2049;  ///< for NFS and MOUNT
    bool read_only = false;
    std::vector<std::string> options;  ///< the user's own
    std::string kernel_release;        ///< as `uname -r` prints it
};

/// The device as mount(8) takes it, such as "127.0.0.1:/etc/pve".
std::string mount_source(const LocalExport& from);

/// For "-o". What the user adds comes last, and so wins.
std::string mount_options(const LocalExport& from);

/// The whole command for `place`.
std::vector<std::string> mount_command(const LocalExport& from, const std::string& place);

}  // namespace cfsgate::clients
