// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/join.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// The member through which this node joins or leaves.
struct JoinContact {
    std::string host;   ///< as it was given
    std::string error;  ///< why it is unreachable; empty: `info` is valid
    JoinInfo info;
    std::vector<Problem> network;  ///< of the links between it and this host
    /// By storage name: the local address from which packets go to the storage's server.
    std::map<std::string, std::string> ways_to_storages;
};

}  // namespace cfsgate::clients
