// SPDX-License-Identifier: Apache-2.0
// Plans this node's directories, keys and certificates in the cluster file system.
#pragma once

#include <string>
#include <string_view>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/model/tree_keys.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// `force`: issue a new node certificate in any case. Errors: Invalid, for an invalid key or certificate.
Result<Plan> plan_updatecerts(const TreeKeys& there, const NodeNames& names, Moment now,
                              bool force);

/// The first search domain in resolv.conf, which Proxmox VE uses too; empty if there is none.
std::string domain_in(std::string_view resolv_conf);

}  // namespace cfsgate::clients
