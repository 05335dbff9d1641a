// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/plans/updatecerts.h"

namespace cfsgate::clients {

/// The names by which clients connect to this node.
inline NodeNames names_of(Environment& environment, const ClusterState& state) {
    const std::string& name = state.local.name;
    const std::string domain =
        domain_in(environment.local().read_file("/etc/resolv.conf").value_or(""));
    return {name, domain.empty() ? name : name + "." + domain,
            state.local.addresses.empty() ? "" : state.local.addresses[0]};
}

}  // namespace cfsgate::clients
