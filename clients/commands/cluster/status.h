// SPDX-License-Identifier: Apache-2.0
// The parts of `cfsgate cluster status` that pvecm shares.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The cluster's corosync.conf from the daemon; from the local file if the daemon does not respond
/// or --corosync-conf names another one. Empty on a standalone host, even if Debian's sample
/// configuration is installed.
std::optional<std::string> read_cluster_configuration(const Arguments& arguments);

/// Replaces this process with corosync-quorumtool. Returns only if that fails.
Error exec_quorumtool(std::vector<std::string> options);
/// The same with the status options, after printing the cluster's name and version.
Error exec_cluster_status(const std::string& configuration);

}  // namespace cfsgate::clients
