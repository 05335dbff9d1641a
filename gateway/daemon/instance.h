// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "gateway/daemon/options.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Records the daemon's node name and addresses in the state directory (store/base/instance_file.h), and the NFS
/// port for srv-pve.mount in nfs.env next to the control socket. `nfs_addresses`: as returned by
/// NfsService::addresses().
Status write_instance_file(const Options& options, const std::string& node,
                           const std::string& nfs_addresses);

/// The port that local mounts of the export use: that of the last daemon, whatever the configuration
/// says now. The configured port if no daemon has run since boot. Empty if the export was disabled.
std::optional<std::uint16_t> last_export_port(const Options& options);

}  // namespace cfsgate::gateway::daemon
