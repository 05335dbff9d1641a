// SPDX-License-Identifier: Apache-2.0
// The state of Proxmox VE's HA services. An LRM or CRM that holds its lock arms the watchdog, which
// fences the node if the lock cannot be renewed for a minute.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/formats/certificates.h"

namespace cfsgate::clients {

struct HaState {
    bool lrm_armed = false;
    bool crm_armed = false;                  ///< this node is the HA manager
    std::vector<std::string> services = {};  ///< that run on the node, such as "vm:100"

    bool is_armed() const { return lrm_armed || crm_armed; }
};

struct HaFiles {
    std::string resources;                     ///< ha/resources.cfg
    std::string manager;                       ///< ha/manager_status
    std::map<std::string, std::string> nodes;  ///< nodes/NODE/lrm_status; empty: no LRM
};
/// By node name. The watchdog stays armed for ten minutes after the last resource is removed, so
/// only the status files decide whether it is.
std::map<std::string, HaState> ha_states_in(const HaFiles& files, Moment now);

}  // namespace cfsgate::clients
