// SPDX-License-Identifier: Apache-2.0
// Preflight checks for plans that edit references in Proxmox VE's files.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "store/pve/file_table.h"

namespace cfsgate::clients {

/// The plan of a command that cannot read the files that it needs.
Plan failure_to_read(const ClusterState& state, const Error& error);

/// `error`: from pve::edit_references().
Problem problem_of_unclear_file(const std::string& error);

/// A problem if the steps edit the SDN configuration while an API client has locked it.
std::vector<Problem> problems_of_sdn_lock(const pve::Files& files, const std::vector<Step>& steps);

}  // namespace cfsgate::clients
