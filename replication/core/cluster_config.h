// SPDX-License-Identifier: Apache-2.0
// The nodes of the cluster as corosync is configured to know them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/base/ids.h"

namespace cfsgate::replication {

struct ConfiguredNode {
    NodeId id;
    std::uint32_t votes = 1;
    std::string name;                    ///< the key `name`; where that is missing, ring0_addr
    std::vector<std::string> addresses;  ///< of its links, in their order
};

/// The configuration that corosync runs with now. It may differ from the corosync.conf on disk.
struct ClusterConfig {
    std::string cluster_name;
    std::uint64_t config_version = 0;  ///< 0: corosync.conf has none
    std::uint32_t expected_votes = 0;  ///< that it sets; 0: those of all nodes
    std::vector<ConfiguredNode>
        nodes;                     ///< in the file's order; without those that lack a name or id
    NodeId self;                   ///< 0: corosync does not say
    bool reload_rejected = false;  ///< the last reload on this node failed
};

}  // namespace cfsgate::replication
