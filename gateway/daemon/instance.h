// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "gateway/daemon/options.h"
#include "store/base/result.h"

namespace cfsgate::gateway::daemon {

/// Records the daemon's node name and addresses in the state directory (store/base/instance_file.h), and the NFS
/// port for srv-pve.mount in nfs.env next to the control socket. `nfs_addresses`: as returned by
/// NfsService::addresses().
Status write_instance_file(const Options& options, const std::string& node,
                           const std::string& nfs_addresses);

}  // namespace cfsgate::gateway::daemon
