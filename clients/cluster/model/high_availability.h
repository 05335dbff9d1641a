// SPDX-License-Identifier: Apache-2.0
// High availability: agents on all nodes (pve-ha-lrm and pve-ha-crm) start the services of a dead node elsewhere.
// For that a node must be surely dead: an active agent that cannot renew its lock in the tree for a minute lets the
// watchdog reset its host. So nothing may keep such a node from the tree, or from quorum, for longer than some seconds.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

struct HaAgent {
    bool is_active = false;             ///< the watchdog waits for it
    std::vector<std::string> services;  ///< that it runs, such as "vm:100"
};
/// By the names of nodes; none where no service is configured.
using HaAgents = std::map<std::string, HaAgent>;

/// The files in which agents keep their state.
struct HaFiles {
    std::string resources;                     ///< ha/resources.cfg
    std::string manager;                       ///< ha/manager_status
    std::map<std::string, std::string> nodes;  ///< nodes/NODE/lrm_status; empty: it has no agent
};
HaAgents agents_in(const HaFiles& files, Moment now);

/// The HA resource ID of a guest, such as "vm:100"; empty if it has none or its state is `ignored`.
/// `resources`: the text of ha/resources.cfg.
std::string ha_resource_of(const std::string& vmid, const std::string& resources);

/// `nodes`: those that are there. Errors: the daemon's words.
Result<HaAgents> look_at_agents(const TreeFiles& tree, const std::vector<std::string>& nodes);

}  // namespace cfsgate::clients
