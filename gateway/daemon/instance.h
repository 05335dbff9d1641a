// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "gateway/daemon/options.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Empty if the export is disabled, or has not been assigned a port yet. `addresses`: as returned by
/// NfsService::addresses().
std::optional<std::uint16_t> export_port(const NfsOptions& options, const std::string& addresses);

/// Records the daemon's node name and addresses in the state directory (store/base/instance_file.h), and the NFS
/// port for srv-pve.mount in nfs.env next to the control socket. `former` are the ports that the
/// export has left and mounts still use; each later daemon must fail their calls too.
Status write_instance_file(const Options& options, const std::string& node,
                           std::optional<std::uint16_t> port,
                           const std::set<std::uint16_t>& former);
/// The same for a shadow, which has no export. The mount and the PID file belong to pmxcfs.
Status write_shadow_instance_file(const Options& options, const std::string& node);

/// The ports that local mounts of the export may use: those that the last daemon recorded, whatever
/// the configuration says now. The configured port if no daemon has run since boot.
std::set<std::uint16_t> recorded_export_ports(const Options& options);

}  // namespace cfsgate::gateway::daemon
