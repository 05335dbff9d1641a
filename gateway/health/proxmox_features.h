// SPDX-License-Identifier: Apache-2.0
// Compares what the installed Proxmox VE expects of pmxcfs with what cfsgate implements.
//
// Both lists come from Perl source. A file in which the list cannot be found is an error, never an
// empty list, because a later release may have moved it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::health {

inline constexpr const char* kIpcConstantsFile = "/usr/share/perl5/PVE/Cluster/IPCConst.pm";
inline constexpr const char* kStatusDaemonFile = "/usr/share/perl5/PVE/Service/pvestatd.pm";
inline constexpr const char* kUnsupportedFeatureNotice = "feature-unsupported";

struct IpcOperation {
    std::string name;
    std::uint32_t id = 0;
};

/// The operations in IPCConst.pm that cfsgate lacks. Errors: NotFound if the file is missing;
/// Invalid; system errors.
Result<std::vector<IpcOperation>> missing_ipc_operations(const std::string& path);

/// The RRD schemas in pvestatd.pm that cfsgate lacks, such as "pve-vm-10.0". pvestatd sends a
/// schema only once pmxcfs has created its directory, so the daemon may never receive one. Errors:
/// as above.
Result<std::vector<std::string>> missing_rrd_schemas(const std::string& path);

}  // namespace cfsgate::health
